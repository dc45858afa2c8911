"""Requests with keys in several hash slots, whose answers depend on the protocol version."""
import itertools
import json

from harness import PATIENCE, require, wait_for
from harness.resp import error_code
from harness.workers import repeating

KEYS = [f"cross-slot-{number}" for number in range(8)]
TRANSIENT = {"TRYAGAIN", "OUTCOMEUNKNOWN", 503, 504}
VALUES_TO_SEE = 20
# Each answer comes with the values that the first two keys have afterwards.
SLOT_BY_SLOT = {
    "MSET": ("OK", [b"1", b"1"]),
    "MULTI": ([2, 2], [b"2", b"2"]),
    "WATCH": ("CROSSSLOT", [b"2", b"2"]),
    "batch": (400, [b"2", b"2"]),
    "batch with a false condition": (400, [b"2", b"2"]),
}
ATOMIC = SLOT_BY_SLOT | {
    "WATCH": ([3, 3], [b"3", b"3"]),
    "batch": (200, [b"4", b"4"]),
    "batch with a false condition": (412, [b"4", b"4"]),
}


def code_or_value(reply):
    return error_code(reply) or reply


def mset(connection, value):
    return code_or_value(connection.call("MSET", *(word for key in KEYS for word in (key, value))))


def increment_two(connection, *before):
    """Returns the first error's code, or else the reply of EXEC."""
    replies = connection.pipeline([*before, ["MULTI"], ["INCR", KEYS[0]], ["INCR", KEYS[1]], ["EXEC"]])
    codes = [error_code(reply) for reply in replies + (replies[-1] if isinstance(replies[-1], list) else [])]
    return next(filter(None, codes), replies[-1])


def put_two(node, value, **last_condition):
    lines = [{"op": "put", "key": KEYS[0], "value": value},
             {"op": "put", "key": KEYS[1], "value": value, **last_condition}]
    body = "".join(json.dumps(line) + "\n" for line in lines)
    return node.request("POST", "/batch?atomic", body.encode(), timeout=PATIENCE).status


def collect_answers(node):
    """None if a failover has disturbed a request."""
    with node.redis(timeout=PATIENCE) as connection:
        requests = {
            "MSET": lambda: mset(connection, 1),
            "MULTI": lambda: increment_two(connection),
            "WATCH": lambda: increment_two(connection, ["WATCH", KEYS[0]]),
            "batch": lambda: put_two(node, "4"),
            "batch with a false condition": lambda: put_two(node, "5", if_absent=True),
        }
        answers = {name: (request(), code_or_value(connection.call("MGET", *KEYS[:2])))
                   for name, request in requests.items()}
    parts = itertools.chain.from_iterable(answers.values())
    return None if any(part in TRANSIENT for part in parts if not isinstance(part, list | None)) else answers


def require_answers(node, expected):
    answers = wait_for(f"{node} answers requests over several slots", lambda: collect_answers(node))
    require(answers == expected, f"{node} answers {answers}, and not {expected}")


def require_no_partial_write(nodes):
    """Two nodes write all keys again and again, and the third must read one value each time."""
    values = itertools.count()
    seen = set()
    first, second, reader = (node.redis(timeout=PATIENCE) for node in nodes)

    def write_in_multi():
        value = next(values)
        second.pipeline([["MULTI"], *(["SET", key, value] for key in KEYS), ["EXEC"]])

    def has_seen_enough():
        reply = reader.call("MGET", *KEYS)
        if error_code(reply) not in TRANSIENT:
            require(isinstance(reply, list) and len(set(reply)) == 1, f"MGET shows a partial write: {reply}")
            seen.add(reply[0])
        return len(seen) >= VALUES_TO_SEE

    with first, second, reader:
        wait_for("all keys have one value", lambda: mset(first, next(values)) == "OK")
        with repeating(lambda: mset(first, next(values))), repeating(write_in_multi):
            wait_for(f"{VALUES_TO_SEE} values were read", has_seen_enough, pause=0)
