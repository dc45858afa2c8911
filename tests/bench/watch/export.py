"""The longest wait of a client that writes one key at a time, while dht exports three nodes in memory.

The rows without an export and with --plain show how much of the wait comes from the machine and from the listing.
"""
import subprocess
import time
from contextlib import closing

from clients import RedisWriter
from harness import HOST, require
from harness.nodes import Servers
from setting import Setting, Table


def waits_during(writer: RedisWriter, command: list[str]) -> list[float]:
    waits = []
    with subprocess.Popen(command) as process:
        while process.poll() is None:
            began = time.monotonic()
            writer.write()
            waits.append(time.monotonic() - began)
    require(process.returncode == 0, f"{' '.join(command)} ended with exit code {process.returncode}")
    return waits


def export(setting: Setting) -> None:
    entries, runs = (10_000, 1) if setting.is_quick else (100_000, 5)
    table = Table(f"A writer during exports of {entries} entries; runs: {runs}",
                  "seconds a run", "writes", "longest wait ms")
    with Servers(setting.dhtd) as servers:
        nodes = servers.start_cluster(3)
        with closing(RedisWriter(nodes[0].port, entries, 500)) as filler:
            while filler.written < entries:
                filler.write()
        dht = [str(setting.dht), "--quiet", "--server", f"{HOST}:{nodes[1].port}", "export", f"{servers.directory}/out"]
        commands = {"no export": ["sleep", "0.5"], "dht export --plain": [*dht, "--plain"], "dht export": dht}
        waits: dict[str, list[float]] = {name: [] for name in commands}
        with closing(RedisWriter(nodes[0].port, 10_000, 1)) as writer:
            for _ in range(runs):
                for name, command in commands.items():
                    waits[name] += waits_during(writer, command)
    for name, times in waits.items():
        table.row(name, f"{sum(times) / runs:.2f}", len(times), f"{max(times) * 1000:.1f}")
