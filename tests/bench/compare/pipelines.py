"""Pipelines and bulk writes that are synced: their CPU time, their effect on a light client, and the bytes written."""
import copy
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass, replace
from functools import partial
from typing import Any

import turns
from machine import version_of
from meter import Meter
from page import PlainTable, Table
from production import Contender, Turn, ZipfLoad
from programs import REPLICAS
from servers import Server

KEY_BYTES = 16
LARGE_VALUE_BYTES = 1000
LIGHT_OPTIONS = ("prefix=light:", "keys=100", "pause_ms=5")
# A server that writes less in a second has finished its compactions.
QUIET_BYTES = 300_000


@dataclass(frozen=True)
class Shape:
    """zipf_load.cc describes the fields. Only dhtd gets `protocol`; the other servers get Redis commands."""
    label: str
    connections: int
    depth: int
    way: str = "pipeline"
    read_share: float = 0
    protocol: str = "redis"


SINGLE = Shape("single `SET`s", 48, 1)
PIPELINE = Shape("pipelines of 16 `SET`s", 48, 16)
LIGHT = Shape("a light client", 3, 1, read_share=0.5)


def bulk_shape(depth: int) -> Shape:
    return Shape(f"pipelines of {depth:,} `SET`s, one connection", 1, depth)


def mset_shape(depth: int) -> Shape:
    return Shape(f"`MSET` of {depth:,} keys, one connection", 1, depth, "batch")


def redis_shapes(depth: int) -> list[Shape]:
    return [PIPELINE, replace(PIPELINE, label="pipelines of 16, 50 % reads", read_share=0.5),
            bulk_shape(depth), mset_shape(depth)]


def cluster_shapes(depth: int) -> list[Shape]:
    return [SINGLE, replace(SINGLE, label="single commands, 50 % reads", read_share=0.5), *redis_shapes(depth),
            replace(PIPELINE, label="HTTP pipelines of 16 `PUT`s", protocol="http"),
            Shape(f"`POST /batch` of {depth:,} puts, one connection", 1, depth, "batch", protocol="http")]


class Target:
    """A running server. `access` has the options that each of its loads needs."""

    def __init__(self, bench: Any, server: Server, has_http: bool, *access: str) -> None:
        self._bench = bench
        self._has_http = has_http
        self._access = access
        self.meter = Meter(server, bench.zipf_seconds / 4)
        with ExitStack() as stack:
            self.connect(stack, mset_shape(bench.bulk_depth)).turn(0)
        self.meter.wait_until_idle()

    def connect(self, stack: ExitStack, shape: Shape, *options: str) -> ZipfLoad:
        return connect(stack, self._bench, shape if self._has_http else replace(shape, protocol="redis"),
                       *self._access, f"keys={self._bench.turn_keys}", *options)

    def turn(self, load: ZipfLoad, read_share: float) -> tuple[float, float, float]:
        """Returns the CPU time for a key in us, the keys per second, and the p99 of a round in ms."""
        turn = Turn(0, 0, 0)

        def work() -> float:
            nonlocal turn
            turn = load.turn(self._bench.zipf_seconds / 2, read_share)
            return float(turn.requests)

        usage = self.meter.measure(work)
        return usage.cpu_us, turn.requests / turn.seconds, turn.p99_ms

    def light_p99_ms(self, light: ZipfLoad, heavy: ZipfLoad) -> float:
        seconds = 1.5 * self._bench.zipf_seconds
        heavy.start_turn(seconds)
        turn = light.turn(seconds, LIGHT.read_share)
        heavy.finish_turn()
        self.meter.wait_until_idle()
        return float(turn.p99_ms)


def connect(stack: ExitStack, bench: Any, shape: Shape, *options: str) -> ZipfLoad:
    return ZipfLoad(stack, bench.programs, f"protocol={shape.protocol}", f"connections={shape.connections}",
                    f"depth={shape.depth}", f"way={shape.way}", "skew=0", *options)


def ports_option(ports: Sequence[int]) -> str:
    return "ports=" + ",".join(map(str, ports))


def releases(bench: Any) -> dict[str, Any]:
    """The programs of each dhtd that is a side."""
    if not bench.old_dhtd:
        return {"dhtd": bench.programs}
    old = copy.copy(bench.programs)
    old.dhtd = bench.old_dhtd
    return {"dhtd": bench.programs, f"dhtd {version_of(old.dhtd)}": old}


def start_clusters(stack: ExitStack, bench: Any) -> dict[str, Target]:
    targets = {}
    for name, programs in releases(bench).items():
        (dhtd := stack.enter_context(Contender(programs))).run_dhtd()
        targets[name] = Target(bench, dhtd, True, ports_option(dhtd.ports), f"token={dhtd.site.token}")
    (redis := stack.enter_context(Contender(bench.programs))).run_valkey()
    return targets | {bench.programs.redis_name: Target(
        bench, redis, False, ports_option([redis.port]), f"token={redis.site.token}", f"replicas={REPLICAS}")}


def single_servers(bench: Any) -> dict[str, Callable[[], AbstractContextManager[Server]]]:
    """Each function starts one server that syncs its writes."""
    programs, disk = bench.programs, bench.programs.build
    return {**{name: partial(release.nodes, 1, options=["--idle-timeout=1h"], disk=disk)
               for name, release in releases(bench).items()},
            programs.redis_name: partial(programs.redis, "--appendonly", "yes", "--appendfsync", "always", disk=disk),
            "Kvrocks": partial(programs.kvrocks, disk)}


def add_rows(table: Table, label: str, samples: Mapping[str, Sequence[float]]) -> None:
    for name, theirs in samples.items():
        if name != "dhtd":
            table.add(label, name, samples["dhtd"], theirs)


def measure(bench: Any, name: str, targets: Mapping[str, Target], shapes: Sequence[Shape]) -> list[Table]:
    """Returns the tables of CPU times, of rates, and of the p99."""
    tables = [Table(name, "CPU time for a key, in us"), Table(f"{name}-rates", "keys per second"),
              Table(f"{name}-p99", "p99 in ms")]
    for shape in shapes:
        with ExitStack() as stack:
            sides = {side: partial(target.turn, target.connect(stack, shape), shape.read_share)
                     for side, target in targets.items()}
            turns.alternate(sides, 1)  # includes the time in which the clients connect
            results = turns.alternate(sides, bench.pairs)
        for figure, table in enumerate(tables):
            add_rows(table, shape.label, {side: [turn[figure] for turn in own] for side, own in results.items()})
    return tables


def add_light_rows(bench: Any, table: Table, targets: Mapping[str, Target]) -> None:
    for shape in (PIPELINE, bulk_shape(bench.bulk_depth)):
        with ExitStack() as stack:
            sides = {}
            for side, target in targets.items():
                heavy = target.connect(stack, shape)
                light = target.connect(stack, LIGHT, *LIGHT_OPTIONS)
                light.turn(0)
                sides[side] = partial(target.light_p99_ms, light, heavy)
            add_rows(table, f"{LIGHT.label} during {shape.label}", turns.alternate(sides, bench.pairs))


def tables_pipelines(bench: Any) -> Iterator[Table]:
    """Synced pipelines and bulk writes: in the cluster of make-cluster, and on one node on disk."""
    with ExitStack() as stack:
        targets = start_clusters(stack, bench)
        cpu, rates, p99 = measure(bench, "pipelines", targets, cluster_shapes(bench.bulk_depth))
        yield from (cpu, rates)
        add_light_rows(bench, p99, targets)
        yield p99
    with ExitStack() as stack:
        servers = {name: stack.enter_context(start()) for name, start in single_servers(bench).items()}
        targets = {name: Target(bench, server, False, ports_option(server.ports)) for name, server in servers.items()}
        cpu, rates, _ = measure(bench, "pipelines-node", targets, redis_shapes(bench.bulk_depth))
        yield from (cpu, rates)


def settled_written_bytes(server: Server) -> int:
    """Waits for the end of compactions and of the rewriting of a log."""
    while True:
        cpu_seconds, written = server.cpu_seconds(), server.written_bytes()
        time.sleep(1)
        if server.cpu_seconds() - cpu_seconds < 0.05 and server.written_bytes() - written < QUIET_BYTES:
            return int(server.written_bytes())


def write_amplification(bench: Any, server: Server) -> tuple[float, float]:
    """Returns the bytes written for a byte: in a fill, and in as many overwrites of random keys."""
    entry_bytes = KEY_BYTES + LARGE_VALUE_BYTES
    keys = bench.megabytes * 1_000_000 // entry_bytes
    with ExitStack() as stack:
        empty = settled_written_bytes(server)
        load = connect(stack, bench, PIPELINE, ports_option(server.ports), f"keys={keys}",
                       f"value_bytes={LARGE_VALUE_BYTES}")
        load.turn(0)
        filled = settled_written_bytes(server)
        overwrites = 0.0
        while overwrites < keys:
            overwrites += load.turn(bench.turn_seconds).requests
        overwritten = settled_written_bytes(server)
    return (filled - empty) / (keys * entry_bytes), (overwritten - filled) / (overwrites * entry_bytes)


def part_written(bench: Any) -> None:
    """The bytes that one node writes to its disk for a byte of keys and values. The servers run one after another."""
    table = PlainTable("written", [f"bytes written for a byte, {bench.megabytes:,} MB"], ["fill", "overwrites"])
    for name, start in single_servers(bench).items():
        with start() as server:
            table.add_row(name, *map(turns.figure, write_amplification(bench, server)))
    print(table.text, flush=True)
