"""Commands on collections that are too large to be read whole: they work, or fail and name what to use instead.

    large_collections.py DHTD
"""
import collections
import sys

from harness import require
from harness.nodes import Servers
from harness.resp import error_code

MEMBERS = 300_000
PADDING = "x" * 110  # so that each collection has more than 32 MiB
CALL = "return redis.call(unpack(ARGV))"


def name_of(number):
    return f"{number:07}{PADDING}".encode()


def fill(client):
    for first in range(0, MEMBERS, 5000):
        names = [name_of(number) for number in range(first, first + 5000)]
        require(client.call("ZADD", "z", *(word for name in names for word in (0, name))) == 5000, "ZADD")
        require(client.call("SADD", "s", *names) == 5000, "SADD")
    client.call("SADD", "small", name_of(1))


def in_each_way(client, *command):
    """The replies to the command alone, in MULTI and in a script."""
    yield client.call(*command)
    client.call("MULTI")
    client.call(*command)
    replies = client.call("EXEC")
    yield replies if error_code(replies) else replies[0]
    yield client.call("EVAL", CALL, 0, *command)


def check_parts(client):
    for command, expected in ((("ZLEXCOUNT", "z", "[0000010", "(0200010"), 200_000),
                              (("ZREVRANGEBYLEX", "z", "(0100000", "-", "LIMIT", 5, 1), [name_of(99_994)]),
                              (("ZRANGESTORE", "part", "z", 1000, 2999), 2000),
                              (("SMOVE", "s", "s", name_of(7)), 1), (("RENAMENX", "s", "z"), 0),
                              (("TOUCH", "s", "z"), 2), (("OBJECT", "ENCODING", "z"), b"skiplist"),
                              (("MGET", "s", "z"), [None, None])):
        replies = list(in_each_way(client, *command))
        require(replies == [expected] * 3, f"{command} answered {replies}")
    for keys in (("z",), ("absent", "z")):
        size = client.call("ZCARD", "z")
        popped = list(in_each_way(client, "ZMPOP", len(keys), *keys, "MAX"))
        require(popped == [[b"z", [[name_of(size - i), b"0"]]] for i in (1, 2, 3)], f"ZMPOP answered {popped}")


def check_limits(client):
    for command in (("SMEMBERS", "s"), ("ZRANGE", "z", 0, -1), ("ZRANGEBYLEX", "z", "-", "+"), ("SINTER", "small", "s"),
                    ("SUNIONSTORE", "new", "s"), ("ZINTER", 2, "small", "z"), ("ZUNIONSTORE", "new", 1, "z"),
                    ("ZRANGESTORE", "new", "z", 0, 99_999), ("ZRANGESTORE", "new", "z", 0, -1), ("RENAME", "s", "new"),
                    ("COPY", "z", "new"), ("ZPOPMIN", "z", MEMBERS), ("SPOP", "s", MEMBERS - 1)):
        for reply in in_each_way(client, *command):
            require(error_code(reply) == "ERR" and "ZSCAN" in reply.text, f"{command} answered {str(reply)[:500]}")
    require(client.call("EXISTS", "new") == 0 and client.call("SCARD", "s") == MEMBERS, "a refusal has changed a key")
    require("fewer elements" in client.call("SRANDMEMBER", "s", -10**9).text, "SRANDMEMBER gives no advice")


def check_random_picks(client):
    """Of 20,000 independent draws, about 652 are repeats. Each bound is more than five standard deviations away."""
    draws = 20_000
    for command, key in (("SRANDMEMBER", "s"), ("ZRANDMEMBER", "z")):
        for count, repeats in ((draws, range(1)), (-draws, range(500, 800))):
            numbers = [int(name[:7]) for name in client.call(command, key, count)]
            require(len(numbers) == draws and draws - len(set(numbers)) in repeats, f"repeats of {command} {count}")
            tenths = collections.Counter(10 * number // MEMBERS for number in numbers)
            require(all(1750 < tenths[tenth] < 2250 for tenth in range(10)), f"{command} {count} picked {tenths}")


def check_pages_of_script(client):
    for field in range(70):
        client.call("HSET", "wide", field, "x" * 1_000_000)
    script = "redis.call('incr', KEYS[2]) for field = 0, ARGV[1] do redis.call('hexists', KEYS[1], field) end return 1"
    require(client.call("EVAL", script, 2, "wide", "{wide}runs", 20) == 1, "a script cannot read 20 MB of pages")
    reply = client.call("EVAL", script, 2, "wide", "{wide}runs", 69)
    require(error_code(reply) == "ERR", f"a script that reads 70 MB of pages got {reply}")
    require(client.call("GET", "{wide}runs") == b"1", "a script over the limit has changed a key")


def check_sequences(client):
    """A list and a stream of 70 MB each."""
    for number in range(1, 71):
        client.call("RPUSH", "list", "x" * 1_000_000)
        client.call("XADD", "stream", number, "field", "x" * 1_000_000)
    for command in (("LRANGE", "list", 0, -1), ("LPOP", "list", 69), ("LTRIM", "list", 0, 0), ("LREM", "list", 0, "no"),
                    ("XRANGE", "stream", "-", "+"), ("XTRIM", "stream", "MAXLEN", 1)):
        reply = client.call(*command)
        require(error_code(reply) == "ERR", f"{command} answered {str(reply)[:500]}")
    require(client.call("LLEN", "list") == client.call("XLEN", "stream") == 70, "a refusal has changed a key")
    client.call("XGROUP", "CREATE", "stream", "group", 0)
    for command in (("XREAD", "STREAMS", "stream", 0),
                    ("XREADGROUP", "GROUP", "group", "anna", "STREAMS", "stream", ">")):
        [[_, entries]] = client.call(*command)
        require(len(entries) == 5, f"{command[0]} returned {len(entries)} entries, and not about 4 MiB")
    require(0 < client.call("XTRIM", "stream", "MAXLEN", "~", 1) < 20, "an approximate trim has no limit of bytes")
    require(client.call("LTRIM", "list", 1, 0) == "OK" and not client.call("EXISTS", "list"), "LTRIM of everything")


def main(dhtd):
    with Servers(dhtd) as servers, servers.start_node("--lua", "--lease=10000", "--max-memory=0").redis() as client:
        fill(client)
        check_random_picks(client)
        check_parts(client)
        check_limits(client)
        check_pages_of_script(client)
        check_sequences(client)


if __name__ == "__main__":
    main(sys.argv[1])
