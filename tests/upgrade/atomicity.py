"""Requests with keys in several hash slots. Each takes effect as a whole, or not at all."""
import collections
import contextlib
import itertools
import json

from harness import PATIENCE, require, wait_for
from harness.resp import error_code
from harness.workers import repeating
from workload import KEYS_IN_GROUP

KEYS = [f"cross-slot-{number}" for number in range(8)]
TRANSIENT = ("TRYAGAIN", "OUTCOMEUNKNOWN", 503, 504)
REFUSALS = ("CROSSSLOT", "different_slots")
VALUES_TO_SEE = 20
INCREMENT_BOTH = "return redis.call('incr', KEYS[1]) + redis.call('incr', KEYS[2])"
# The values of two new keys before each request.
BEFORE = [b"1", b"5"]

_pair_numbers = itertools.count()


def call(node, *commands):
    """Sends a pipeline. Returns the first error's code, or else the replies."""
    with node.redis(timeout=PATIENCE) as connection:
        replies = connection.pipeline(commands)
    inner = [item for reply in replies if isinstance(reply, list) for item in reply]
    return next(filter(None, map(error_code, replies + inner)), replies)


def increment_both(node, first, second, *before):
    replies = call(node, *before, ["MULTI"], ["INCR", first], ["INCR", second], ["EXEC"])
    return replies[-1] if isinstance(replies, list) else replies


def put_both(node, first, second, **last_condition):
    lines = [{"op": "put", "key": first, "value": "2"}, {"op": "put", "key": second, "value": "2", **last_condition}]
    answer = node.request("POST", "/batch?atomic", "\n".join(map(json.dumps, lines)), timeout=PATIENCE)
    status, error = answer.refusal()
    return error if status == 400 else status


# Each request comes with its answer, and with the values that its keys have afterwards.
REQUESTS = {
    "MSET": (lambda node, a, b: call(node, ["MSET", a, 2, b, 2]), ["OK"], [b"2", b"2"]),
    "MULTI": (increment_both, [2, 6], [b"2", b"6"]),
    "WATCH": (lambda node, a, b: increment_both(node, a, b, ["WATCH", a, f"{{{b}}}absent"]), [2, 6], [b"2", b"6"]),
    "RENAME": (lambda node, a, b: call(node, ["RENAME", a, b]), ["OK"], [None, b"1"]),
    "script": (lambda node, a, b: call(node, ["EVAL", INCREMENT_BOTH, 2, a, b]), [8], [b"2", b"6"]),
    "batch": (put_both, 200, [b"2", b"2"]),
    "batch with a false condition": (lambda node, a, b: put_both(node, a, b, if_absent=True), 412, BEFORE),
}


def outcome_of(node, name):
    """Sends the request with new keys. Returns "applied", "refused", or None if a failover has disturbed it."""
    send, expected_answer, expected_values = REQUESTS[name]
    number = next(_pair_numbers)
    keys = f"first-{number}", f"second-{number}"
    # These writes may go as one transaction, but a client of a pipeline must never see its refusal.
    stored = call(node, *(["SET", key, value] for key, value in zip(keys, BEFORE, strict=True)))
    if stored in TRANSIENT:
        return None
    require(stored == ["OK", "OK"], f"{node} answers {stored} to a pipeline of writes")
    answer = send(node, *keys)
    values = call(node, *(["GET", key] for key in keys))
    if answer in TRANSIENT or values in TRANSIENT:
        return None
    is_refused = answer in REFUSALS and values == BEFORE
    require(is_refused or (answer, values) == (expected_answer, expected_values),
            f"{node} answers {answer} to {name}, and {keys} then have the values {values}")
    return "refused" if is_refused else "applied"


def require_applied(node):
    for name in REQUESTS:
        outcome = wait_for(f"{node} answers {name}", lambda name=name: outcome_of(node, name))
        require(outcome == "applied", f"{node} refuses {name}")


def require_applied_and_refused(node, check):
    """Sends each request until it has had both outcomes. Calls `check` before each attempt."""
    for name in REQUESTS:
        missing = {"applied", "refused"}

        def has_had_both(name=name, missing=missing):
            check()
            missing.discard(outcome_of(node, name))
            return not missing

        wait_for(f"{node} applies {name} for some keys, and refuses it for others", has_had_both, pause=0)


def require_whole_export(node, prefix):
    """The prefix is that of a kind of groups of the workload. Each group must have all its keys, with one value."""
    def exported_entries():
        answer = node.request("POST", f"/dht/snapshot?prefix={prefix}", timeout=PATIENCE)
        require(answer.status in (200, 503), f"an export at {node} gets {answer}")
        lines = answer.json_lines()
        return lines[-1].get("event") == "cut" and {line["key"]: line.get("value") for line in lines if "key" in line}

    groups = collections.defaultdict(dict)
    for key, value in wait_for(f"{node} exports keys with the prefix {prefix}", exported_entries).items():
        groups[key.rpartition("-")[0]][key] = value
    for group in groups.values():
        require(len(group) == KEYS_IN_GROUP and len(set(group.values())) == 1,
                f"the export of {node} has a part of a transaction: {group}")


def require_no_partial_write(nodes):
    """Two nodes write all keys again and again, and the third must read one value each time."""
    values = itertools.count()
    seen = set()
    with contextlib.ExitStack() as stack:
        first, second, reader = (stack.enter_context(node.redis(timeout=PATIENCE)) for node in nodes)

        def write_in_mset():
            value = next(values)
            return first.call("MSET", *(word for key in KEYS for word in (key, value)))

        def write_in_multi():
            value = next(values)
            second.pipeline([["MULTI"], *(["SET", key, value] for key in KEYS), ["EXEC"]])

        def has_seen_enough():
            reply = reader.call("MGET", *KEYS)
            if error_code(reply) not in TRANSIENT:
                require(isinstance(reply, list) and len(set(reply)) == 1, f"MGET shows a partial write: {reply}")
                seen.add(reply[0])
            return len(seen) >= VALUES_TO_SEE

        wait_for("all keys have one value", lambda: write_in_mset() == "OK")
        with repeating(write_in_mset), repeating(write_in_multi):
            wait_for(f"{VALUES_TO_SEE} values were read", has_seen_enough, pause=0)
