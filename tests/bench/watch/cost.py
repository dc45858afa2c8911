"""Counts the instructions of a write with callgrind, which also works where the CPU's counters are not available.

The count covers all nodes, without the kernel. What the nodes execute at rest in the same time is subtracted.
"""
import re
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable
from contextlib import closing
from pathlib import Path

from clients import PREFIX, HttpWriter, RedisWriter
from harness import PATIENCE, require
from harness.nodes import Node, Servers
from setting import Setting, Table

KEYS = 500
DEPTH = 100
# Timers visit every partition. With 1024, their instructions would drown those of the slowed writes.
PARTITIONS = 8


class Counter:
    def __init__(self, nodes: list[Node], directory: Path) -> None:
        self._nodes = nodes
        self._directory = directory

    def command(self, *words: str) -> float:
        """Returns the mean of the times at which the nodes have answered."""
        times = []
        for node in self._nodes:
            subprocess.run(["vgdb", f"--vgdb-prefix={self._directory}/vgdb", f"--pid={node.process.pid}", *words],
                           check=True, capture_output=True, timeout=PATIENCE)
            times.append(time.monotonic())
        return statistics.mean(times)

    def count(self, work: Callable[[], None]) -> tuple[int, float]:
        """The instructions and the seconds of `work`."""
        began = self.command("zero")
        work()
        seconds = self.command("dump") - began
        dumps = list(self._directory.glob("callgrind.*.*"))
        require(len(dumps) == len(self._nodes), f"callgrind wrote {len(dumps)} files for {len(self._nodes)} nodes")
        total = sum(int(re.findall(rb"^totals: (\d+)", dump.read_bytes(), re.MULTILINE)[0]) for dump in dumps)
        for dump in dumps:
            dump.unlink()
        return total, seconds


def instructions_per_write(dhtd: Path, node_count: int, rounds: int) -> dict[str, float]:
    with Servers("valgrind") as servers:
        # The long lease keeps slow nodes in the cluster, and makes heartbeats rare.
        nodes = servers.start_cluster(
            node_count, "--tool=callgrind", "--instr-atstart=no", f"--vgdb-prefix={servers.directory}/vgdb",
            f"--callgrind-out-file={servers.directory}/callgrind.%p", dhtd, "--threads=1", "--lease=10000",
            "--max-batching-delay=0", f"--partitions={PARTITIONS}",
            "--replicas=3")  # an older baseline has another default
        counter = Counter(nodes, servers.directory)
        port = nodes[0].port
        with (closing(HttpWriter(port)) as http, closing(RedisWriter(port, KEYS, 1)) as single,
              closing(RedisWriter(port, KEYS, DEPTH)) as pipelined):
            def put() -> None:
                for number in range(rounds * KEYS):
                    http.put(f"{PREFIX}{number % KEYS:06}")

            def set_singly() -> None:
                for _ in range(rounds * KEYS):
                    single.write()

            def set_pipelined() -> None:
                for _ in range(4 * rounds * KEYS // DEPTH):
                    pipelined.write()

            counter.command("instrumentation", "on")
            set_pipelined()  # creates the keys, so that each counted write overwrites one
            idle, idle_seconds = counter.count(lambda: time.sleep(rounds / 2))
            figures = {}
            for name, work, writes in (("HTTP PUT", put, 1), ("SET", set_singly, 1),
                                       (f"SET, {DEPTH} pipelined", set_pipelined, 4)):
                total, seconds = counter.count(work)
                figures[name] = (total - idle * seconds / idle_seconds) / (writes * rounds * KEYS)
            return figures


def cost(setting: Setting) -> None:
    require(shutil.which("valgrind"), "the part cost needs valgrind")
    rounds = 1 if setting.is_quick else 6
    table = Table("Instructions per write, with no watcher; three nodes, three copies", "dhtd", "baseline", "change")
    for label, node_count in (("1 node", 1), ("3 nodes", 3)):
        ours = instructions_per_write(setting.dhtd, node_count, rounds)
        theirs = instructions_per_write(setting.baseline, node_count, rounds) if setting.baseline else None
        for name, count in ours.items():
            comparison = (f"{theirs[name]:.0f}", f"{count / theirs[name] - 1:+.2%}") if theirs else ("-", "-")
            table.row(f"{label}, {name}", f"{count:.0f}", *comparison)
