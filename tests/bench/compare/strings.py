"""The page's tables for plain values: one node in memory, three nodes, and one node on disk."""
import binascii
import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any

from harness import require
from harness.resp import Connection
from page import Table
from programs import REPLICAS
from sides import GET, HTTP_GET, HTTP_PUT, SET, VALUE, Side, at_any_port, command, fill, key_name, labelled, measure

HASH_SLOTS = 16384
WAIT = command("WAIT", REPLICAS, 0)


def tables_memory(bench: Any) -> Iterator[Table]:
    """One node in memory: the CPU time of a request, and the memory of an entry."""
    table, other, keys = Table("memory"), bench.programs.redis_name, at_any_port(bench.turn_keys)
    with bench.programs.nodes(1) as node, bench.programs.redis() as redis, bench.programs.ruler() as baseline:
        for server in (node, redis):
            fill(bench, Side(server, keys, SET))
        for requests, theirs in (({"HTTP GET": HTTP_GET, "Redis GET": GET}, GET),
                                 ({"HTTP PUT": HTTP_PUT, "Redis SET": SET}, SET)):
            for depth in (1, 16):
                sides = {name: Side(node, keys, request) for name, request in requests.items()}
                cpu, _ = measure(bench, sides | {other: Side(redis, keys, theirs)}, depth=depth)
                for name in sides:
                    table.add(labelled(name, depth), other, cpu[name], cpu[other])
        cpu, _ = measure(bench, {"dhtd": Side(node, keys, HTTP_GET), "baseline": Side(baseline, keys, HTTP_GET)})
        table.add("HTTP GET", "baseline", *cpu.values())
        yield table

        table = Table("resident", "resident bytes")
        for server in (node, redis):
            fill(bench, Side(server, at_any_port(bench.keys), SET))
        time.sleep(bench.quiet_seconds / 5)
        table.add(f"for each of {bench.keys:,} entries", other, [node.resident_bytes() / bench.keys],
                  [redis.resident_bytes() / bench.keys])
        yield table


def primaries(cluster_port: int) -> tuple[list[int], Callable[[str], int]]:
    """The nodes' ports for cluster clients, and a function that returns the index of a key's primary."""
    with Connection(cluster_port) as connection:
        by_slot = {slot: primary[1] for first, last, primary, *_ in connection.call("CLUSTER", "SLOTS")
                   for slot in range(first, last + 1)}
    ports = sorted(set(by_slot.values()))
    return ports, lambda key: ports.index(by_slot[binascii.crc_hqx(key.encode(), 0) % HASH_SLOTS])


def tables_cluster(bench: Any) -> Iterator[Table]:
    """Three nodes with three copies, and three primaries with two replicas each."""
    table, other = Table("cluster"), bench.programs.redis_name
    waiting = f"{other}, `WAIT {REPLICAS}`"
    with (bench.programs.nodes(3, redis_option="--redis-cluster-port") as nodes,
          bench.programs.redis_shards(3) as redis):
        def add(ours: dict[str, Side], theirs: dict[str, Side], depth: int = 1) -> None:
            cpu, _ = measure(bench, ours | theirs, depth=depth)
            for label in ours:
                for name in theirs:
                    table.add(labelled(label, depth), name, cpu[label], cpu[name])

        ports, index_of = primaries(nodes.redis_port)
        sharded = "".join(f"{index_of(key)} {key}\n" for key in map(key_name, range(bench.turn_keys)))
        tags = {index_of(str(tag)): tag for tag in range(10, 100)}
        tagged = "".join(f"{number % 3} {{{tags[number % 3]}}}{number:012}\n" for number in range(bench.turn_keys))
        any_node = partial(Side, nodes, at_any_port(bench.turn_keys))
        primary, shard = partial(Side, nodes, ports=ports), partial(Side, redis, ports=redis.ports[:3])

        def writers(keys: str) -> dict[str, Side]:
            return {other: shard(keys, SET), waiting: shard(keys, SET, trailer=WAIT)}

        fill(bench, primary(sharded, SET))
        fill(bench, shard(sharded, SET))
        add({"HTTP, 90 % reads": any_node(HTTP_GET, HTTP_PUT)}, {other: shard(sharded, GET, SET)})
        add({"HTTP PUT": any_node(HTTP_PUT), "Redis SET": primary(sharded, SET)}, writers(sharded))
        for depth in (1, 16):
            add({"Redis GET": primary(sharded, GET)}, {other: shard(sharded, GET)}, depth)
        add({"Redis SET": primary(sharded, SET)}, writers(sharded), 16)
        fill(bench, primary(tagged, SET))
        fill(bench, shard(tagged, SET))
        add({"Redis SET in one slot": primary(tagged, SET)}, writers(tagged), 16)
        yield table


def fill_in_batches(port: int, keys: int) -> None:
    """Kvrocks syncs each command of a pipeline, so single writes would take too long."""
    with Connection(port) as connection:
        for first in range(0, keys, 1000):
            reply = connection.call("MSET", *(word for number in range(first, first + 1000)
                                              for word in (key_name(number), VALUE)))
            require(reply == "OK", f"MSET got {reply}")


def tables_durable(bench: Any) -> Iterator[Table]:
    """One node that syncs each write, and other servers that do so on the same disk."""
    tables = Table("durable"), Table("rates", "requests per second")
    programs, keys = bench.programs, at_any_port(bench.turn_keys)
    with (programs.nodes(1, disk=programs.build) as node, programs.kvrocks(programs.build) as kvrocks,
          programs.redis("--appendonly", "yes", "--appendfsync", "always", disk=programs.build) as redis):
        writers = {"Kvrocks": Side(kvrocks, keys, SET), programs.redis_name: Side(redis, keys, SET)}
        for server in (node, redis):
            fill(bench, Side(server, keys, SET))
        fill_in_batches(kvrocks.port, bench.turn_keys)
        for connections, depth in ((1, 1), (64, 1), (64, 16)):
            results = measure(bench, {"dhtd": Side(node, keys, SET)} | writers, connections, depth)
            for table, samples in zip(tables, results, strict=True):
                for name in writers:
                    table.add(labelled("Redis SET", depth, connections), name, samples["dhtd"], samples[name])
        yield from tables
