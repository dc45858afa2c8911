"""The time from a write at one node to its event at another node, in alternating runs of dhtd and etcd.

One write is in flight at a time. The writes take all six pairs of nodes in turn, so the place of etcd's leader does not
matter. dhtd gets HTTP, and etcd gets gRPC. Both have their defaults: dhtd keeps three copies, and etcd commits with
two of three.
"""
import itertools
import select
import statistics
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from typing import Any

from bench.watch.clients import HttpWriter, Watcher
from etcd import EtcdWatcher, EtcdWriter
from harness import PATIENCE, require
from page import Table
from servers import Server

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

    def measure(self, source: int, target: int) -> float:
        """Milliseconds from sending a write to its event."""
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
        return arrivals[watcher]

    def run(self) -> float:
        return statistics.median(self.measure(*pair) for pair in PAIRS * 3)


def tables_watches(bench: Any) -> Iterator[Table]:
    """From a write at one of three nodes to its event at another."""
    programs = bench.programs
    with (programs.nodes(3) as in_memory, programs.nodes(3, disk=programs.build) as durable,
          Server(parent=programs.build) as etcd, ExitStack() as stack):
        ours = {"three nodes in memory": Probe(stack, in_memory.ports, HttpWriter, Watcher).run,
                "three nodes on disk": Probe(stack, durable.ports, HttpWriter, Watcher).run}
        times = bench.alternate(ours | {"etcd": Probe(stack, etcd.start_etcd(3), EtcdWriter, EtcdWatcher).run})
        table = Table("watches", "ms until the event")
        for label in ours:
            table.add(label, "etcd on disk", times[label], times["etcd"])
        yield table
