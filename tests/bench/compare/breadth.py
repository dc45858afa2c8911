"""The page's tables for features besides GET and SET. workloads.py has the rows."""
import itertools
import statistics
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Any

import turns
from connections import Connections
from harness import require, wait_for
from meter import Meter, Usage
from page import PlainTable, Table
from production import Contender
from programs import REPLICAS
from servers import Server
from workloads import Fill, Step, Workload, durable_workloads, memory_workloads, record

EXPIRIES_PER_SECOND = 3000
# For each side, the usage in each turn.
Results = dict[str, list[Usage]]


@dataclass(frozen=True)
class Target:
    clients: Connections
    meter: Meter

    def refill(self, fill: Fill) -> None:
        self.clients.write_all(itertools.chain([("FLUSHALL", "SYNC")], fill()))
        self.meter.wait_until_idle()

    def turn(self, step: Step, seconds: float) -> Usage:
        def work() -> int:
            end = time.monotonic() + seconds
            units = step(self.clients)
            while time.monotonic() < end:
                units += step(self.clients)
            return units

        return self.meter.measure(work)

    def expiry_turn(self, seconds: float) -> Usage:
        """Entries expire evenly during `seconds`. The turn begins after their writes, and ends when all are erased."""
        clients = self.clients
        count = round(EXPIRIES_PER_SECOND * seconds)
        goal = clients.expired_keys() + count
        first = time.monotonic() + 0.3 + seconds

        def ttl_ms(number: int) -> int:
            return max(1, round(1000 * (first + number / EXPIRIES_PER_SECOND - time.monotonic())))

        clients.write_all(("SET", f"session/{number}", record(clients.random), "PX", ttl_ms(number))
                          for number in range(count))
        self.meter.wait_until_idle()
        left = goal - clients.expired_keys()
        require(left > 0, "all entries have expired during their writes; try again on a quiet machine")

        def work() -> int:
            time.sleep(max(0, first + seconds - time.monotonic()))
            wait_for("all entries have expired", lambda: clients.expired_keys() >= goal, seconds=20, pause=seconds / 2)
            return left

        return self.meter.measure(work)


def measure(bench: Any, targets: Mapping[str, Target], workloads: Sequence[Workload]) -> Iterator[tuple[str, Results]]:
    for fill, sharing in itertools.groupby(workloads, lambda workload: workload.fill):
        for target in targets.values():
            target.refill(fill)
        for workload in sharing:
            sides = {name: partial(target.turn, workload.step, 2 * bench.turn_seconds)
                     for name, target in targets.items()}
            turns.alternate(sides, 1)  # fills the caches, and lets backups get their read grants
            yield workload.label, turns.alternate(sides, bench.pairs, 4 * bench.patience)


def cpu_times(results: Results) -> list[list[float]]:
    return [[usage.cpu_us for usage in side] for side in results.values()]


def add_durable_row(table: PlainTable, label: str, results: Results) -> None:
    """The bytes are means, so that they include the turns with a compaction."""
    ours, theirs = cpu_times(results)
    sent = [statistics.mean(usage.sent_bytes for usage in side) for side in results.values()]
    written = [statistics.mean(usage.written_bytes for usage in side) for side in results.values()]
    table.add_row(label, *turns.cells(ours, theirs), *(f"{max(round(mean), 0):,}" for mean in sent + written),
                  len(ours))


def durable_table(bench: Any) -> PlainTable:
    other = bench.programs.redis_name
    table = PlainTable("breadth", ["CPU time in us, and bytes"], [
        "dhtd", other, "ratio (quartiles)", "sent by dhtd", f"by {other}", "written by dhtd", f"by {other}", "turns"])
    with Contender(bench.programs) as dhtd, Contender(bench.programs) as redis, ExitStack() as stack:
        def target(server: Contender, ports: Sequence[int], replicas: int) -> Target:
            clients = Connections(stack, ports, server is dhtd, replicas, token=server.site.token, tls=server.site.tls)
            clients.write_all([("SET", "replicated", 1)])
            return Target(clients, Meter(server, bench.zipf_seconds / 2))

        dhtd.run_dhtd("--lua")
        redis.run_valkey()
        targets = {"dhtd": target(dhtd, dhtd.ports, 0), other: target(redis, [redis.port], REPLICAS)}
        sides = {name: partial(each.expiry_turn, bench.zipf_seconds) for name, each in targets.items()}
        expiries = turns.alternate(sides, bench.pairs, 12 * bench.zipf_seconds * bench.patience)
        for label, results in measure(bench, targets, durable_workloads(bench)):
            add_durable_row(table, label, results)
        add_durable_row(table, f"an expiry, at {EXPIRIES_PER_SECOND:,} a second", expiries)
    return table


def memory_table(bench: Any) -> Table:
    table = Table("breadth-memory")
    other = bench.programs.redis_name
    with (bench.programs.nodes(1, options=["--idle-timeout=1h"]) as node, bench.programs.redis() as redis,
          ExitStack() as stack):
        def target(server: Server) -> Target:
            return Target(Connections(stack, server.ports, server is node), Meter(server, bench.zipf_seconds / 4))

        targets = {"dhtd": target(node), other: target(redis)}
        for label, results in measure(bench, targets, memory_workloads(bench)):
            table.add(label, other, *cpu_times(results))
    return table


def tables_breadth(bench: Any) -> Iterator[PlainTable]:
    """Collections, large strings, counts, listings, expiries and bulk writes: in production, and in memory."""
    yield durable_table(bench)
    yield memory_table(bench)
