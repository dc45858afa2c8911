"""Makes the same changes in redis-server and in three dhtd nodes, and compares the bytes that subscribers get.

    compare_notifications.py DHTD

It uses only commands whose events have the same names in both. tests/unit/redis has the differences on purpose.
"""
import itertools
import sys

from harness import require
from harness.nodes import Servers
from harness.resp import Connection, error_code, parse

# Each subscription gets the `del` of the key k in database 0, which ends a run. All keys share a slot, so that their
# events have an order.
SUBSCRIPTIONS = (
    [("SUBSCRIBE", "__keyspace@0__:{t}k")],
    [("SUBSCRIBE", "__keyevent@0__:set", "__keyevent@0__:del", "__keyevent@0__:expired")],
    [("PSUBSCRIBE", "__keyspace@0__:{t}[jk]*")],
    [("PSUBSCRIBE", "__keyspace*:{t}k")],
    [("PSUBSCRIBE", "__keyevent@*__:del")],
    [("PSUBSCRIBE", "__key*__:*"), ("SUBSCRIBE", "__keyevent@0__:set")],
)
CHANGES = (
    ("SET", "{t}j", 1), ("SET", "{t}j", 2), ("SETNX", "{t}j", 3), ("GETSET", "{t}j", 4), ("GETDEL", "{t}j"),
    ("DEL", "{t}absent"), ("MSET", "{t}other", 1), ("UNLINK", "{t}other"), ("SET", b"{t}k\r\n\0", ""),
    ("DEL", b"{t}k\r\n\0"), ("SELECT", 3), ("SET", "{t}k", 1), ("DEL", "{t}k"), ("SELECT", 0),
    ("SET", "{t}j", 1), ("EXPIRE", "{t}j", -1), ("SET", "{t}j", 1, "PX", 1),
)
LAST_CHANGES = (("SET", "{t}k", 1), ("DEL", "{t}k"))
LAST_MESSAGES = ([b"__keyspace@0__:{t}k", b"del"], [b"__keyevent@0__:del", b"{t}k"])


def make_changes(servers, writer):
    for command in CHANGES:
        require(not error_code(writer.call(*command)), f"{command} has failed")
    servers.wait_for("the entry has expired", lambda: writer.call("EXISTS", "{t}j") == 0, pause=0.005)
    for command in LAST_CHANGES:
        writer.call(*command)


def read_run(subscriber):
    """Redis announces a new TTL with `expire`, which dhtd does not have."""
    replies = [subscriber.read_raw()]
    while parse(replies[-1])[-2:] not in LAST_MESSAGES:
        replies.append(subscriber.read_raw())
    return [reply for reply in replies if not any(word.endswith(b"expire") for word in parse(reply)[-2:])]


def received(servers, ports, protocol, subscription):
    with Connection(ports[0]) as subscriber, Connection(ports[1]) as writer:
        require(writer.call("CONFIG", "SET", "notify-keyspace-events", "KEA") == "OK", "CONFIG SET has failed")
        subscriber.call("HELLO", protocol)
        confirmations = []
        for command in subscription:
            confirmations.append(subscriber.raw(*command))
            confirmations += [subscriber.read_raw() for _ in command[2:]]
        make_changes(servers, writer)
        return confirmations + read_run(subscriber)


def main(dhtd):
    # The long lease keeps a slow machine from causing a failover.
    with Servers(dhtd) as servers:
        redis = servers.start_redis()
        nodes = servers.start_cluster(3, "--partitions=16", "--lease=10000")
        ports = itertools.cycle(port for node in nodes for port in (node.port, node.redis_port, node.cluster_port))
        for protocol, subscription in itertools.product((2, 3), SUBSCRIPTIONS):
            theirs = received(servers, (redis.port, redis.port), protocol, subscription)
            ours = received(servers, (next(ports), nodes[0].port), protocol, subscription)
            require(ours == theirs, f"RESP{protocol}, {subscription}:\nRedis: {theirs}\ndhtd:  {ours}")


if __name__ == "__main__":
    main(sys.argv[1])
