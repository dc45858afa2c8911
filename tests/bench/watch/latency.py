"""The time from a write at one node to its event at another node, in alternating runs of dhtd and etcd.

One write is in flight at a time. The writes take all six pairs of nodes in turn, so the place of etcd's leader does not
matter. dhtd gets HTTP, and etcd gets gRPC. Both have their defaults: dhtd keeps two copies, and etcd commits with two
of three. An event that arrives before the answer has a negative time.
"""
import itertools
import select
import shutil
import statistics
import time
from collections.abc import Callable
from contextlib import ExitStack, closing

from clients import HttpWriter, Watcher
from etcd import EtcdWatcher, EtcdWriter
from harness import PATIENCE, require
from harness.nodes import Servers
from setting import Setting, Table

PAIRS = list(itertools.permutations(range(3), 2))
PAUSE_SECONDS = 0.002


class Probe:
    """A writer and a watcher at each node. Each watcher has its own prefix, so a write causes one event."""

    def __init__(self, stack: ExitStack, ports: list[int], writer: Callable[[int], HttpWriter | EtcdWriter],
                 watcher: Callable[[int, str], Watcher | EtcdWatcher]) -> None:
        self._writers = [stack.enter_context(closing(writer(port))) for port in ports]
        self._watchers = [stack.enter_context(closing(watcher(port, f"for-{number}/")))
                          for number, port in enumerate(ports)]
        for each in self._watchers:
            each.read_until_synced()
        self._keys = itertools.count()

    def measure(self, source: int, target: int) -> tuple[float, float]:
        """Milliseconds from sending a write to its answer, and to its event."""
        writer, watcher = self._writers[source], self._watchers[target]
        waiting = {client.socket: client for client in (writer, watcher)}
        arrivals = {}
        time.sleep(PAUSE_SECONDS)
        sent = time.monotonic()
        writer.send_put(f"for-{target}/{next(self._keys)}")
        while waiting:
            ready, _, _ = select.select(list(waiting), [], [], PATIENCE)
            elapsed = time.monotonic() - sent
            require(elapsed < PATIENCE, f"an answer or an event did not arrive within {PATIENCE} s")
            for connection in ready:
                if waiting[connection].receive():
                    arrivals[waiting.pop(connection)] = elapsed * 1000
        return arrivals[writer], arrivals[watcher]

    def run(self) -> list[tuple[float, float]]:
        return [self.measure(*pair) for pair in PAIRS * 10]


def median_and_p99(times: list[float]) -> tuple[str, str]:
    return f"{statistics.median(times):.3f}", f"{statistics.quantiles(times, n=100)[-1]:.3f}"


def latency(setting: Setting) -> None:
    require(shutil.which("etcd"), "the part latency needs etcd (Debian: etcd-server)")
    with Servers(setting.dhtd) as servers, ExitStack() as stack:
        durable, in_memory = servers.start_cluster(3, on_disk=True), servers.start_cluster(3)
        probes = {
            "dhtd on disk": Probe(stack, [node.port for node in durable], HttpWriter, Watcher),
            "etcd on disk": Probe(stack, servers.start_etcd(3), EtcdWriter, EtcdWatcher),
            "dhtd in memory": Probe(stack, [node.port for node in in_memory], HttpWriter, Watcher)}
        samples: dict[str, list[tuple[float, float]]] = {name: [] for name in probes}
        for probe in probes.values():
            probe.run()  # warms up
        for _ in range(2 if setting.is_quick else 30):
            for name, probe in probes.items():
                samples[name] += probe.run()
    table = Table(f"Milliseconds until the event at another node: median and p99 of {len(samples['etcd on disk'])}",
                  "from the answer", "p99", "from sending", "p99", "event first")
    for name, times in samples.items():
        table.row(name, *median_and_p99([event - answer for answer, event in times]),
                  *median_and_p99([event for _, event in times]),
                  f"{statistics.mean(event < answer for answer, event in times):.0%}")
