"""The page's tables for hashes, scripts and pub/sub."""
import contextlib
import select
import socket
import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from harness import require
from harness.resp import Connection, encode
from page import Table
from servers import Failed, Server
from sides import KEY, Side, at_any_port, command, cpu_us_since, key_name, labelled, measure

VALUE = "v" * 16
SUBSCRIBERS = 100
PAYLOAD = "m" * 100
# A lock that its holder may take again, as in Redisson. The values are the TTL and the holder.
LOCK_SCRIPT = """
if redis.call('exists', KEYS[1]) == 0 or redis.call('hexists', KEYS[1], ARGV[2]) == 1 then
  redis.call('hincrby', KEYS[1], ARGV[2], 1)
  redis.call('pexpire', KEYS[1], ARGV[1])
  return 0
end
return redis.call('pttl', KEYS[1])"""
# A sliding window of ARGV[1] ticks. Each request is one tick, so the set's size does not depend on a server's speed.
LIMITER_SCRIPT = """
local now = redis.call('zrange', KEYS[1], -1, -1)[1] + 1
redis.call('zremrangebyscore', KEYS[1], 0, now - ARGV[1])
if redis.call('zcard', KEYS[1]) >= tonumber(ARGV[1]) then return redis.error_reply('the window is full') end
redis.call('zadd', KEYS[1], now, now)
redis.call('pexpire', KEYS[1], 60000)
return 1"""
# Removes its arguments one by one, as the flush of a cache tag does.
REMOVAL_SCRIPT = """
local removed = 0
for _, member in ipairs(ARGV) do removed = removed + redis.call('zrem', KEYS[1], member) end
return removed"""


def refill(servers: Sequence[Server], keys: int, name: str, items: Sequence[tuple[object, ...]]) -> None:
    words = [word for item in items for word in item]
    for server in servers:
        with Connection(server.port) as connection:
            connection.call("FLUSHALL")
            replies = connection.pipeline((name, key_name(number), *words) for number in range(keys))
            require(set(replies) == {len(items)}, f"{name} got {set(replies)}")


def costs(bench: Any, servers: Sequence[Server], keys: int, request: str, depth: int = 1) -> list[list[float]]:
    sides = {str(server.port): Side(server, at_any_port(keys), request) for server in servers}
    return list(measure(bench, sides, depth=depth)[0].values())


def tables_hashes(bench: Any) -> Iterator[Table]:
    """Reads and writes of the middle item of a collection on one node, with values of 16 bytes."""
    table = Table("hashes")
    with bench.programs.nodes(1) as node, bench.programs.redis() as redis:
        for fields, depths in ((10, (1, 16)), (1_000, (1,)), (10_000, (1,))):
            keys = max(bench.turn_keys // fields, 1)
            refill((node, redis), keys, "HSET", [(f"field:{field}", VALUE) for field in range(fields)])
            field = f"field:{fields // 2}"
            for name, request in (("HSET", command("HSET", KEY, field, VALUE)), ("HGET", command("HGET", KEY, field))):
                for depth in depths:
                    table.add(labelled(f"`{name}`, {fields:,} fields", depth), bench.programs.redis_name,
                              *costs(bench, (node, redis), keys, request, depth))
        members = [f"member:{number}" for number in range(10_000)]
        keys = max(bench.turn_keys // len(members), 1)
        for read, write in (("SISMEMBER", "SADD"), ("ZSCORE", "ZADD")):
            items: list[tuple[object, ...]] = [pair if write == "ZADD" else pair[1:] for pair in enumerate(members)]
            refill((node, redis), keys, write, items)
            table.add(f"`{read}`, {len(members):,} members", bench.programs.redis_name,
                      *costs(bench, (node, redis), keys, command(read, KEY, members[len(members) // 2])))
        yield table


def removal_turn(server: Server) -> float:
    """Returns the CPU time of one script, in us. The sorted set has 1 MB."""
    members = [f"{number:055}" for number in range(16_000)]
    removed = members[::16]
    refill([server], 1, "ZADD", list(enumerate(members)))
    with Connection(server.port) as connection:
        time.sleep(0.01)  # the kernel adds the CPU time of the refill
        before = server.cpu_seconds()
        reply = connection.call("EVAL", REMOVAL_SCRIPT, 1, key_name(0), *removed)
        require(reply == len(removed), f"the script got {reply}")
        return cpu_us_since(server, before)


def tables_scripts(bench: Any) -> Iterator[Table]:
    """Lua scripts on one node. Each call of the limiter removes a member and adds one."""
    table = Table("scripts")
    with bench.programs.nodes(1, options=["--lua"]) as node, bench.programs.redis() as redis:
        def add(label: str, script: str, keys: int, *values: object) -> None:
            for server in (node, redis):
                with Connection(server.port) as connection:
                    digest = connection.call("SCRIPT", "LOAD", script)
            table.add(label, bench.programs.redis_name,
                      *costs(bench, (node, redis), keys, command("EVALSHA", digest, 1, KEY, *values)))

        add("lock, 1,000 keys", LOCK_SCRIPT, 1000, 60000, "holder")
        for keys, members, label in ((1000, 10, "1,000 keys"), (100, 100, "100 keys"), (1, 1000, "one key")):
            refill((node, redis), keys, "ZADD", [(tick, tick) for tick in range(members)])
            add(f"limiter, {label} of {members:,} members", LIMITER_SCRIPT, keys, members)
        turns = {str(server.port): partial(removal_turn, server) for server in (node, redis)}
        table.add("1,000 `ZREM`s, 16,000 members", bench.programs.redis_name, *bench.alternate(turns).values())
        yield table


def drain(subscribers: Sequence[socket.socket], expected_bytes: int) -> None:
    missing = dict.fromkeys(subscribers, expected_bytes)
    while missing:
        ready = select.select(list(missing), [], [], 30)[0]
        pieces = [(subscriber, len(subscriber.recv(1 << 16))) for subscriber in ready]
        if not pieces or any(size == 0 for _, size in pieces):
            raise Failed("a subscriber has missed a message")
        for subscriber, size in pieces:
            missing[subscriber] -= size
            if missing[subscriber] == 0:
                del missing[subscriber]


def publisher_turn(stack: contextlib.ExitStack, server: Server, depth: int, seconds: float) -> Callable[[], float]:
    """A turn returns the servers' CPU time for a message, in us. A pipeline waits until all subscribers have it."""
    ports = server.ports
    subscribers = [stack.enter_context(Connection(ports[number % len(ports)])) for number in range(SUBSCRIBERS)]
    for subscriber in subscribers:
        subscriber.call("SUBSCRIBE", "news")
    publisher = stack.enter_context(Connection(ports[0]))

    def turn() -> float:
        before, messages, end = server.cpu_seconds(), 0, time.monotonic() + seconds
        while messages == 0 or time.monotonic() < end:
            publisher.socket.sendall(encode("PUBLISH", "news", PAYLOAD) * depth)
            drain([one.socket for one in subscribers], len(encode("message", "news", PAYLOAD)) * depth)
            for _ in range(depth):
                publisher.read_raw()
            messages += depth
        return cpu_us_since(server, before) / messages

    return turn


def tables_pubsub(bench: Any) -> Iterator[Table]:
    """One publisher and 100 subscribers on three nodes, and on three primaries without replicas. 100-byte messages."""
    table, other = Table("pubsub"), f"{bench.programs.redis_name} Cluster"
    with bench.programs.nodes(3) as nodes, bench.programs.redis_cluster(3) as redis:
        for depth in (1, 16):
            with contextlib.ExitStack() as stack:
                sides = {name: publisher_turn(stack, server, depth, bench.turn_seconds)
                         for name, server in (("dhtd", nodes), (other, redis))}
                table.add(labelled("`PUBLISH`", depth), other, *bench.alternate(sides).values())
        yield table
