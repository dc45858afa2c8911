"""A program of the last release watches and mirrors a hash that a new cluster has stored as a tree.

    watched_hash_test.py DHTD OLD_LINE_CLIENT
"""
import sys

from harness import require
from harness.nodes import Servers
from rolling import NEWEST_PROTOCOL, wait_for_protocol
from users import LibraryUser

KEY = "settings"


def text_of(fields):
    return "".join(f"{name}={value}," for name, value in sorted(fields.items()))


def next_change(user):
    while (event := user.call("next_event", KEY)) == "progress":
        pass
    return event


def main(dhtd, old_client):
    with Servers(dhtd) as servers:
        nodes = servers.start_cluster(3)
        wait_for_protocol(nodes, NEWEST_PROTOCOL)
        user = LibraryUser("old", old_client, nodes)
        with nodes[0].redis() as redis:
            fields = {f"field{number}": f"{number:030}" for number in range(2000)}
            redis.call("HSET", KEY, *(word for field in fields.items() for word in field))
            require(next_change(user) == f"put {KEY} {text_of(fields)}", "the watch does not list the whole hash")
            require(next_change(user) == "synced", "the watch does not end its listing")
            require(user.call("mirrored", KEY) == text_of(fields), "the mirror does not begin with the whole hash")
            for number in range(1990, 2010):
                fields[f"field{number}"] = "new"
                redis.call("HSET", KEY, f"field{number}", "new")
                require(next_change(user) == f"put {KEY} {text_of(fields)}", f"the watch misses field{number}")
            require(user.call("mirrored", KEY) == text_of(fields), "the mirror lacks changes")
            redis.call("DEL", KEY)
            require(next_change(user) == f"erase {KEY}", "the watch misses the erase")
            require(user.call("mirrored", KEY) == "", "the mirror keeps an erased hash")
        user.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
