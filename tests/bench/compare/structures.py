"""Parts of the comparison: hashes, scripts and pub/sub."""
from __future__ import annotations

import contextlib
import select
import socket
import subprocess
from collections.abc import Sequence
from functools import partial
from typing import Any

from harness.resp import Connection, encode
from servers import LOAD_CORE, Failed, Server

VALUE = "v" * 16
SUBSCRIBERS = 100
PAYLOAD = "m" * 100
# A lock that its holder may take again, as in Redisson. The values are the TTL and the holder.
LOCK_SCRIPT = """
if redis.call('exists', KEYS[1]) == 0 or redis.call('hexists', KEYS[1], ARGV[2]) == 1 then
  redis.call('hincrby', KEYS[1], ARGV[2], 1)
  redis.call('pexpire', KEYS[1], ARGV[1])
  return nil
end
return redis.call('pttl', KEYS[1])"""
# A sliding window. The values are its microseconds and the limit.
LIMITER_SCRIPT = """
local time = redis.call('time')
local now = time[1] * 1000000 + time[2]
redis.call('zremrangebyscore', KEYS[1], 0, now - ARGV[1])
if redis.call('zcard', KEYS[1]) >= tonumber(ARGV[2]) then return 0 end
redis.call('zadd', KEYS[1], now, now)
redis.call('pexpire', KEYS[1], 60000)
return 1"""


def benchmark_cost(server: Server, port: int, count: int, options: Sequence[str], command: Sequence[str]) -> float:
    """Microseconds of the server's CPU time for each request of redis-benchmark."""
    before = server.cpu_seconds()
    run = subprocess.run(["taskset", "-c", LOAD_CORE, "redis-benchmark", "-p", str(port), "-c", "64", "-n", str(count),
                          "-q", *options, *command], capture_output=True, text=True, check=False)
    if run.returncode != 0:
        raise Failed(f"redis-benchmark failed: {run.stderr}")
    return float(server.cpu_seconds() - before) / count * 1e6


def fill_hashes(port: int, hashes: int, fields: int) -> None:
    items = [item for field in range(fields) for item in (f"field:{field}", VALUE)]
    with Connection(port) as connection:
        connection.call("FLUSHALL")
        for number in range(hashes):
            connection.call("HSET", f"hash:{number:012}", *items)


def part_hashes(bench: Any) -> None:
    """HSET and HGET of the middle field on one node, with values of 16 bytes."""
    with bench.programs.nodes(1, redis_option="--redis-port") as node, bench.programs.redis() as redis:
        for fields, pipelines, fraction in ((10, (1, 16), 1), (1_000, (1,), 2), (10_000, (1,), 8)):
            hashes = max(bench.keys // 10 // fields, 1)
            for port in (node.redis_port, redis.port):
                fill_hashes(port, hashes, fields)
            words = ("hash:__rand_int__", f"field:{fields // 2}")
            for command in (("HSET", *words, VALUE), ("HGET", *words)):
                for together in pipelines:
                    load = (bench.redis_requests * (1 if together == 1 else 6) // fraction,
                            ("-r", str(hashes), "-P", str(together)), command)
                    bench.compare(f"{command[0]}, {fields} fields, {together} at a time",
                                  partial(benchmark_cost, node, node.redis_port, *load), bench.programs.redis_name,
                                  partial(benchmark_cost, redis, redis.port, *load))


def part_scripts(bench: Any) -> None:
    """Lua scripts on one node. The limiter's windows are full, and admit about every other request."""
    loads = (("lock script, 1000 keys", LOCK_SCRIPT, 1000, ("60000", "holder")),
             ("limiter, 1000 keys of 10 members", LIMITER_SCRIPT, 1000, ("500000", "10")),
             ("limiter, 100 keys of 100 members", LIMITER_SCRIPT, 100, ("500000", "100")),
             ("limiter, 1 key of 1000 members", LIMITER_SCRIPT, 1, ("50000", "1000")))
    with (bench.programs.nodes(1, options=["--lua"], redis_option="--redis-port") as node,
          bench.programs.redis() as redis):
        for title, script, keys, values in loads:
            for port in (node.redis_port, redis.port):
                with Connection(port) as connection:
                    connection.call("FLUSHALL")
                    digest = connection.call("SCRIPT", "LOAD", script).decode()
            load = (bench.redis_requests, ("-r", str(keys)), ("EVALSHA", digest, "1", "key:__rand_int__", *values))
            bench.compare(title, partial(benchmark_cost, node, node.redis_port, *load), bench.programs.redis_name,
                          partial(benchmark_cost, redis, redis.port, *load))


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


def message_cost(server: Server, ports: Sequence[int], together: int, rounds: int) -> float:
    """Microseconds of the servers' CPU time for each message. Each round waits until all subscribers have it."""
    with contextlib.ExitStack() as stack:
        subscribers = [stack.enter_context(Connection(ports[number % len(ports)])) for number in range(SUBSCRIBERS)]
        for subscriber in subscribers:
            subscriber.call("SUBSCRIBE", "news")
        publisher = stack.enter_context(Connection(ports[0]))
        before = server.cpu_seconds()
        for _ in range(rounds):
            publisher.socket.sendall(encode("PUBLISH", "news", PAYLOAD) * together)
            drain([one.socket for one in subscribers], len(encode("message", "news", PAYLOAD)) * together)
            for _ in range(together):
                publisher.read_raw()
        seconds = float(server.cpu_seconds() - before)
    return seconds / (rounds * together) * 1e6


def part_pubsub(bench: Any) -> None:
    """One publisher and 100 subscribers on three nodes, and on three primaries without replicas. 100-byte messages."""
    with bench.programs.nodes(3, copies=2) as nodes, bench.programs.redis_cluster(3, replicas=0) as redis:
        for together in (1, 16):
            rounds = bench.redis_requests // 100
            bench.compare(f"PUBLISH to {SUBSCRIBERS}, {together} at a time",
                          partial(message_cost, nodes, nodes.ports, together, rounds),
                          f"{bench.programs.redis_name} Cluster",
                          partial(message_cost, redis, redis.ports, together, rounds))
