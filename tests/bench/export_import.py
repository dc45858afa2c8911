#!/usr/bin/env python3
"""Measures dht export and dht import on three nodes with two copies. The ruler is curl, which moves the same entries
through POST /batch and GET /kv, and checks nothing.

Usage: export_import.py BUILD_DIRECTORY [ENTRIES] [--disk]
"""
import argparse
import pathlib
import re
import subprocess
import time

from harness import HOST, require
from harness.nodes import Servers

RULER_BATCH_ENTRIES = 10_000


def peak_mib(process):
    """Zero if the process has ended."""
    found = re.search(r"VmHWM:\s*(\d+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())
    return int(found[1]) / 1024 if found else 0


def measure(name, node, *command):
    node_mib, client_mib, begin = peak_mib(node.process), 0, time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as client:
        while client.poll() is None:
            client_mib = max(client_mib, peak_mib(client))
            time.sleep(0.01)
    require(client.returncode == 0, name)
    print(f"{name:22} {time.monotonic() - begin:7.1f} {client_mib:11.0f} {peak_mib(node.process) - node_mib:+16.0f}")


def start_cluster(servers, name, on_disk):
    nodes = []
    for number in range(3):
        options = [f"--data-dir={servers.directory}/{name}{number}"] if on_disk else []
        nodes.append(servers.start_node(*options, join=nodes[0] if nodes else None))
    servers.wait_until_safe(nodes)
    return nodes[0], f"{HOST}:{nodes[0].port}"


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
        node, address = start_cluster(servers, "source", options.disk)
        measure("baseline: POST /batch", node, "curl", *batch_arguments(servers.directory, options.entries, address))
        measure("dht export", node, *dht, address, "export", file)
        measure("baseline: GET /kv", node, "curl", "-fsS", f"{address}/kv?values")
        node, address = start_cluster(servers, "target", options.disk)
        measure("dht import", node, *dht, address, "import", file)
        measure("dht import, repeated", node, *dht, address, "import", file)
        servers.wait_for("the target has all entries",
                         lambda: sum(member["entries"] for member in node.status()["members"]) == options.entries)


main()
