"""Upgrades a cluster of the last release that was never raised, under load with transactions, and goes back.

Under an old leader the cluster keeps protocol version 4. New nodes then attempt transactions over several partitions,
and old primaries refuse them. No answer and no export may show a part of a transaction, even if an old node takes over
the intents of a crashed one. A new leader sets version 6 by itself, and old members follow in spite of --keep-protocol.
"""
import argparse
import contextlib
import itertools
import signal

import atomicity
import processes
from clients import RedisClient
from harness import PATIENCE, require, resp, say, wait_for
from rolling import KEEP, KEPT_PROTOCOL, LEADER_ATTEMPTS, OLD_PROTOCOL, keys_of, old_cluster, reply_to

EXPORTED_PREFIXES = ("register-group-", "counter-group-")
WRITERS = 8
# More than a connection completes before the crash.
WRITES_IN_PIPELINE = 1000
# Enough for every member to be the primary of some.
EDITED_KEYS = 16
# A small change of so large a value is replicated as a patch.
LARGE_VALUE = b"\0" * 17000


class EarlyElectionError(Exception):
    """A busy machine has caused an election, and a new node has won it."""


def require_unraised(cluster):
    if cluster.protocols() != {KEPT_PROTOCOL}:
        raise EarlyElectionError


def check_transactions(cluster):
    for node in cluster.nodes_with("new"):
        atomicity.require_applied_and_refused(node, lambda: require_unraised(cluster))


def check_exports(cluster):
    for node, prefix in itertools.product(cluster.nodes, EXPORTED_PREFIXES):
        atomicity.require_whole_export(node, prefix)


def edit_values(node):
    """Primaries and backups of the old version get edits, patches and absence marks. Returns the new values."""
    keys = [f"edited-{number}" for number in range(EDITED_KEYS)]
    with contextlib.closing(RedisClient(node)) as client:
        for key in keys:
            wait_for(f"WATCH at {node} notices that {key} has come and gone", lambda key=key: is_noticed(node, key))
            reply_to(client, "SET", key, LARGE_VALUE)
            reply_to(client, "SETBIT", key, 7, 1)
    return dict.fromkeys(keys, b"\1" + LARGE_VALUE[1:])


def is_noticed(node, key):
    commands = ["DEL", key], ["WATCH", key], ["SET", key, 1], ["DEL", key], ["MULTI"], ["GET", key], ["EXEC"]
    with node.redis(timeout=PATIENCE) as connection:
        # In a pipeline, SET and DEL would be one transaction that changes nothing.
        replies = [connection.call(*command) for command in commands]
    inner = replies[-1] if isinstance(replies[-1], list) else []
    if any(resp.error_code(reply) in atomicity.TRANSIENT for reply in (*replies, *inner)):
        return False
    require(replies[-1] is None, f"{node} answers {replies} to a transaction whose watched key has changed")
    return True


def begin_writes(connection, keys):
    """Returns after the first answer, while the other transactions are in flight."""
    connection.send(b"".join(resp.encode("MSET", keys[0], value, keys[1], value)
                             for value in range(1, WRITES_IN_PIPELINE)))
    return connection.read()


def last_acknowledged(connection):
    """Reads the answers after the first one, until the connection ends."""
    acknowledged = 0
    with contextlib.suppress(OSError):
        for value in range(2, WRITES_IN_PIPELINE):
            acknowledged = value if connection.read() == "OK" else acknowledged
    return acknowledged


def crash_with_intents(cluster):
    """One new node crashes as the home of some transactions and a participant of others. It returns as an old one."""
    victim, survivor = cluster.nodes_with("new")
    expected_values = edit_values(survivor)
    sources = keys_of(victim, "of-victim-"), keys_of(survivor, "of-survivor-")
    pairs = [[next(keys) for keys in sources[::order]] for order in (1, -1) * (WRITERS // 2)]
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(victim.redis(timeout=PATIENCE)) for _ in pairs]
        first_answers = list(map(begin_writes, connections, pairs))
        require("OK" in first_answers, f"no transaction between the new nodes succeeds: {first_answers}")
        cluster.fail_over(victim)
        least_values = list(map(last_acknowledged, connections))

    def check_values(node):
        with contextlib.closing(RedisClient(node)) as client:
            for keys, least in zip(pairs, least_values, strict=True):
                first, second = (int(reply_to(client, "GET", key) or 0) for key in keys)
                require(least <= first == second, f"{keys} have {first} and {second}, and {least} was acknowledged")
            for key, value in expected_values.items():
                require(reply_to(client, "GET", key) == value, f"{node} has a wrong value for {key}")

    say(f"these values were acknowledged before the crash: {least_values}")
    check_values(survivor)
    cluster.start(victim, "old", KEEP)
    cluster.wait_until_safe()
    check_values(victim)


def mix_under_old_leader(cluster):
    """Leaves two new followers."""
    for _ in range(2):
        cluster.restart(cluster.follower_with("old"), "new")
        require_unraised(cluster)
    check_transactions(cluster)
    check_exports(cluster)
    require_unraised(cluster)

    crash_with_intents(cluster)
    check_transactions(cluster)
    check_exports(cluster)
    require_unraised(cluster)
    cluster.restart(cluster.follower_with("old"), "new")
    require_unraised(cluster)


def replace_old_leader(cluster):
    """The leader only hangs, so that a running process of the old version gets the raised map."""
    leader, = cluster.nodes_with("old")
    others = cluster.nodes_with("new")
    say(f"kill -STOP {leader}")
    leader.process.send_signal(signal.SIGSTOP)
    try:
        wait_for("a new node leads", lambda: processes.leader_of(others))
    finally:
        leader.process.send_signal(signal.SIGCONT)


def check_raised(cluster):
    for node in cluster.nodes:
        atomicity.require_applied(node)
    atomicity.require_no_partial_write(cluster.nodes)
    check_exports(cluster)


def go_back(cluster):
    for node in cluster.nodes_with("new"):
        cluster.restart(node, "old", KEEP)
    cluster.wait_for_protocol(OLD_PROTOCOL)
    check_raised(cluster)


def run(arguments):
    """Returns False if the cluster was raised too early. Its answers are checked all the same."""
    is_complete = True
    with (old_cluster(arguments.old_dhtd, arguments.new_dhtd, arguments.storage, KEPT_PROTOCOL) as cluster,
          cluster.under_load()):
        try:
            mix_under_old_leader(cluster)
            replace_old_leader(cluster)
        except EarlyElectionError:
            say("the version was raised before the mix was checked")
            is_complete = False
        cluster.wait_until_safe()
        cluster.wait_for_protocol(OLD_PROTOCOL)
        check_raised(cluster)
        if is_complete:
            go_back(cluster)
    return is_complete


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "new_dhtd":
        parser.add_argument(name)
    parser.add_argument("storage", choices=["memory", "disk"])
    arguments = parser.parse_args()
    require(any(run(arguments) for _ in range(LEADER_ATTEMPTS)), "the cluster does not stay at version 4")


if __name__ == "__main__":
    main()
