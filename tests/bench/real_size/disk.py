"""Waits for flushes and compactions, so that their writes count for the step that has caused them."""
import contextlib
import time
from collections.abc import Callable
from pathlib import Path

from bench import Bench
from harness.nodes import Node

QUIET_SECONDS = 2
# A compaction that frees space may begin about 30 s after the last move.
RECLAIM_DELAY_SECONDS = 35
BRIEF_RECLAIM_DELAY_SECONDS = 10
# Space counts as freed if the table files exceed the node's keys and values by at most this factor.
FREED_FACTOR = 1.1


def table_files(node: Node) -> dict[Path, int]:
    """The size of each table file. Unlike the write-ahead log, these files do not change under the light load."""
    sizes = {}
    for file in node.data_directory.rglob("*.sst"):
        with contextlib.suppress(FileNotFoundError):
            sizes[file] = file.stat().st_size
    return sizes


def wait_until_quiet(bench: Bench, quiet_seconds: Callable[[], float] = lambda: QUIET_SECONDS) -> None:
    """Returns when no table file has changed for `quiet_seconds()`."""
    files: list[dict[Path, int]] = []
    changed = time.monotonic()

    def is_quiet() -> bool:
        nonlocal files, changed
        if (present := [table_files(node) for node in bench.cluster.serving]) != files:
            files, changed = present, time.monotonic()
        return time.monotonic() - changed >= quiet_seconds()

    bench.servers.wait_for("the nodes have stopped writing table files", is_quiet, pause=0.25)


def reclaim_delay(bench: Bench) -> float:
    return BRIEF_RECLAIM_DELAY_SECONDS if bench.settings.is_brief else RECLAIM_DELAY_SECONDS


def wait_until_idle(bench: Bench) -> None:
    """Returns when no compaction runs, and none is still to begin."""
    wait_until_quiet(bench, lambda: reclaim_delay(bench))


def table_bytes(node: Node) -> int:
    return sum(table_files(node).values())


class SpaceWatch:
    """Watches the serving nodes, which are about to drop copies."""

    def __init__(self, bench: Bench) -> None:
        self._bench = bench
        self._before = {node: table_bytes(node) for node in bench.cluster.serving}

    def wait_until_freed(self, give_up: Callable[[], bool] = lambda: False) -> None:
        """Returns when the nodes have freed the space of the dropped copies, or evidently do not free it."""
        delay = reclaim_delay(self._bench)
        wait_until_quiet(self._bench, lambda: 0 if give_up() else QUIET_SECONDS if self._is_freed() else delay)

    def _is_freed(self) -> bool:
        # The files must also have shrunk, because they lack the entries that are still in a write buffer.
        return all(table_bytes(node) < min(before, FREED_FACTOR * self._bench.share_bytes)
                   for node, before in self._before.items())
