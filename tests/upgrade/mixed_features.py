"""Hashes, sets and pub/sub work through the new nodes while one member still runs release 0.2.0.

    mixed_features.py OLD_DHTD NEW_DHTD
"""
import concurrent.futures
import sys

from harness import require
from harness.nodes import Servers
from harness.resp import Connection, error_code, parse

OPTIONS = ("--partitions=16", "--lease=10000")
# Enough for every member to be the primary of some.
KEYS = 48
CLIENTS = 4


def increment_each(port):
    with Connection(port) as connection:
        for key in range(KEYS):
            require(isinstance(connection.call("HINCRBY", f"hash{key}", "n", 1), int), "HINCRBY has failed")


def check_collections(nodes):
    with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        list(pool.map(increment_each, [nodes[client % len(nodes)].port for client in range(CLIENTS)]))
    with Connection(nodes[0].port) as connection:
        for key in range(KEYS):
            require(connection.call("HGETALL", f"hash{key}") == [b"n", b"%d" % CLIENTS], "an increment is missing")
            require(error_code(connection.call("GETDEL", f"hash{key}")) == "WRONGTYPE", "GETDEL has taken a hash")
            replies = [connection.call(*words) for words in (
                ("SADD", f"set{key}", "a"), ("SPOP", f"set{key}"), ("APPEND", f"text{key}", "4"),
                ("INCR", f"text{key}"), ("GETDEL", f"text{key}"), ("EXISTS", f"set{key}", f"text{key}"))]
            require(replies == [1, b"a", 1, 5, b"5", 0], f"the replies are {replies}")


def check_messages(publishing, subscribing):
    with Connection(publishing.port) as publisher, Connection(subscribing.port) as subscriber:
        require(subscriber.call("SUBSCRIBE", "news") == [b"subscribe", b"news", 1], "SUBSCRIBE has failed")
        require(publisher.call("PUBSUB", "NUMSUB", "news") == [b"news", 1], "PUBSUB NUMSUB is wrong")
        require(publisher.call("PUBLISH", "news", "hello") == 1, "PUBLISH has failed")
        require(parse(subscriber.read_raw()) == [b"message", b"news", b"hello"], "the message is wrong")


def main(old_dhtd, new_dhtd):
    with Servers(old_dhtd) as old_servers, Servers(new_dhtd) as servers:
        old = old_servers.start_node(*OPTIONS, name="old")
        nodes = [servers.start_node(*OPTIONS, join=old) for _ in range(2)]
        servers.wait_until_safe([old, *nodes])
        check_collections(nodes)
        check_messages(*nodes)
        require("malformed" not in old.log(), "the old node has got a message that it cannot read")
        require(nodes[0].status()["protocol"] == 2, "the protocol version was raised")


if __name__ == "__main__":
    main(*sys.argv[1:])
