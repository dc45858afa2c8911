#!/usr/bin/env python3
"""Measures dht export and dht import on three nodes with three copies. The baseline is curl, which moves the same
entries through POST /batch and GET /kv, and checks nothing.

Usage: export_import.py BUILD_DIRECTORY [ENTRIES] [--disk]
"""
import argparse
import pathlib
import subprocess
import time

from harness import require
from harness.nodes import Servers
from harness.process import proc_field

RULER_BATCH_ENTRIES = 10_000


def peak_mib(process):
    """Zero if the process has ended."""
    return proc_field(process.pid, "status", "VmHWM") / 1024


def measure(name, node, *command):
    node_mib, client_mib, begin = peak_mib(node.process), 0, time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        while client.poll() is None:
            client_mib = max(client_mib, peak_mib(client))
            time.sleep(0.01)
    require(client.returncode == 0, name)
    print(f"{name:22} {time.monotonic() - begin:7.1f} {client_mib:11.0f} {peak_mib(node.process) - node_mib:+16.0f}")


def batch_arguments(directory, entries, address):
    arguments = []
    for first in range(0, entries, RULER_BATCH_ENTRIES):
        file = directory / f"batch-{first}"
        file.write_text("".join(f'{{"op":"put","key":"key-{i:012}","value":"{i:0100}"}}\n'
                                for i in range(first, min(entries, first + RULER_BATCH_ENTRIES))))
        arguments += ["--next", "-fsS", "-X", "POST", "-T", file, f"{address}/batch"]
    return arguments[1:]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("entries", type=int, nargs="?", default=1_000_000)
    parser.add_argument("--disk", action="store_true")
    options = parser.parse_args()
    dht = [options.build / "apps/dht/dht", "--quiet", "--server"]
    print(f"{options.entries} entries of 116 bytes\n{'':22} seconds  client MiB  node's peak MiB")
    with Servers(options.build / "apps/dhtd/dhtd") as servers:
        file = servers.directory / "export"
        node, *_ = servers.start_cluster(3, on_disk=options.disk)
        measure("baseline: POST /batch", node, "curl",
                *batch_arguments(servers.directory, options.entries, node.address))
        measure("dht export", node, *dht, node.address, "export", file)
        measure("dht export --plain", node, *dht, node.address, "export", "--plain", file)
        measure("baseline: GET /kv", node, "curl", "-fsS", f"{node.address}/kv?values")
        node, *_ = servers.start_cluster(3, on_disk=options.disk)
        measure("dht import", node, *dht, node.address, "import", file)
        measure("dht import, repeated", node, *dht, node.address, "import", file)
        servers.wait_for("the target has all entries",
                         lambda: sum(member["entries"] for member in node.status()["members"]) == options.entries)


main()
