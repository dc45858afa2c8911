"""A command with many keys of one hash slot is atomic or refused, and an ordinary MULTI is not refused.

    large_transactions.py DHTD
"""
import sys

from harness import require, wait_for
from harness.nodes import Servers
from harness.resp import Error
from harness.workers import repeating

# The long lease keeps a slow machine from causing a failover.
OPTIONS = ("--partitions=16", "--threads=2", "--lease=10000")
# The limits of one partition with protocol versions 6 and 7.
OLD_MAX_STEPS, MAX_STEPS = 1024, 8192
TRANSFERS_TO_SEE = 50
MEMBERS = 2000
MEGABYTE = b"x" * 1_000_000


def keys_with_tag(tag, count):
    return [f"{{{tag}}}{number}" for number in range(count)]


def fill(client, keys, value):
    require(set(client.pipeline(["SET", key, value] for key in keys)) == {"OK"}, "a write has failed")


def in_multi(client, commands):
    return client.pipeline([["MULTI"], *commands, ["EXEC"]])[-1]


def require_refusal(what, reply):
    require(isinstance(reply, Error) and "at most 8192 steps" in reply.text, f"{what} gets {str(reply)[:300]}")


def check_snapshots(reader, writer):
    keys = keys_with_tag("bank", OLD_MAX_STEPS + 76)
    fill(writer, keys, 0)
    seen = set()

    def has_seen_enough():
        values = list(map(int, reader.call("MGET", *keys)))
        require(sum(values) == 0, f"MGET shows half a transfer: {values[0]} and {values[-1]}")
        seen.add(values[0])
        return len(seen) >= TRANSFERS_TO_SEE

    with repeating(lambda: in_multi(writer, [["DECR", keys[0]], ["INCR", keys[-1]]]), pause=0):
        wait_for(f"{TRANSFERS_TO_SEE} transfers were read", has_seen_enough, pause=0)


def check_many_members(client):
    """The members are as long as UUIDs, so the limit of 64 MiB would refuse edits that each count the whole set."""
    replies = in_multi(client, (["SADD", "set", f"{number:036}"] for number in range(MEMBERS)))
    require(replies == [1] * MEMBERS, f"a MULTI of {MEMBERS} SADDs gets {str(replies)[:300]}")


def check_most_steps(client, most):
    require(in_multi(client, [["INCR", "count"]] * most)[-1] == most, f"a MULTI of {most} commands has failed")
    require_refusal("a larger MULTI", in_multi(client, [["INCR", "count"]] * (most + 1))[0])
    require(client.call("GET", "count") == b"%d" % most, "the refused MULTI has changed the key")


def check_most_keys(client):
    keys = keys_with_tag("many", MAX_STEPS + 1)
    fill(client, keys, 1)
    require(client.call("MGET", *keys[1:]) == [b"1"] * MAX_STEPS, f"an MGET of {MAX_STEPS} keys has failed")
    require(client.call("EXISTS", *keys[1:]) == MAX_STEPS, f"an EXISTS of {MAX_STEPS} keys has failed")
    for command in "MGET", "EXISTS":
        require_refusal(f"a larger {command}", client.call(command, *keys))
    require(client.call("DEL", *keys) == len(keys), "a large deletion has failed")


def check_most_bytes(client):
    key = "{large}value"
    fill(client, [key], MEGABYTE)
    require(client.call("MGET", *[key] * 20) == [MEGABYTE] * 20, "an MGET of 20 MB has failed")
    require_refusal("an MGET of 70 MB", client.call("MGET", *[key] * 70))


def check_reads_in_parts(client):
    keys = keys_with_tag("many", MAX_STEPS + 1)
    fill(client, keys, 1)
    require(client.call("MGET", *keys) == [b"1"] * len(keys), "a large MGET has failed with protocol version 6")
    require(client.call("EXISTS", *keys) == len(keys), "a large EXISTS has failed with protocol version 6")


def main(dhtd):
    with Servers(dhtd) as servers:
        nodes = servers.start_cluster(3, *OPTIONS)
        # At least one of two nodes is not the primary, and forwards the commands.
        with nodes[0].redis() as first, nodes[1].redis() as second:
            for client, other in (first, second), (second, first):
                check_snapshots(client, other)
                check_many_members(client)
                check_most_steps(client, MAX_STEPS)
                check_most_keys(client)
                check_most_bytes(client)
                require(client.call("FLUSHALL") == "OK", "FLUSHALL has failed")
    with Servers(dhtd) as servers, servers.start_node(*OPTIONS, "--keep-protocol").redis() as client:
        check_most_steps(client, OLD_MAX_STEPS)
        check_reads_in_parts(client)


if __name__ == "__main__":
    main(sys.argv[1])
