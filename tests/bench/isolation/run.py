"""Runs heavy loads on three nodes, beside a light client. Without LOAD, all loads run.

Usage: PYTHONPATH=tests python3 -B tests/bench/isolation/run.py DHTD [LOAD...] [OPTION...]

    p99, worst  the waits of the light client, which sends a SET and a GET every 5 ms
    pipelines   how many of the heavy client's were answered
    peak MiB    resident memory of the largest server
    >10, >50    steps of the event loops that took more milliseconds of CPU time, the preparation included

The exit code is 1 if a lease lapses, the map changes, or the light client gets an error. A slow figure fails nothing.
"""
import argparse
import sys
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

from bench.isolation.loads import LOADS, Load
from clients import Waits, prepare, run_heavy, run_light
from harness import raise_descriptor_limit
from harness.nodes import Node, Servers


def revisions(nodes: list[Node]) -> list[float]:
    return [node.metric("dhtd_map_revision") for node in nodes]


def steps_over(nodes: list[Node], seconds: str) -> float:
    name = "dhtd_loop_step_seconds_bucket"
    return float(sum(page.sum(name, le="+Inf") - page.sum(name, le=seconds) for page in map(Node.metrics, nodes)))


def measure(name: str, heavy_port: int, ports: list[int], load: Load, seconds: float) -> Waits:
    with ProcessPoolExecutor(1) as pool:
        heavy = pool.submit(run_heavy, heavy_port, load, seconds)
        waits = run_light(ports, heavy.done)
        print(f"{name:20} {waits.quantile_ms(0.99):7.1f} {waits.quantile_ms(1):9.1f} {heavy.result():10}", end="")
    return waits


def on_cluster(options: argparse.Namespace, name: str, load: Load) -> bool:
    with Servers(options.dhtd) as servers:
        nodes = servers.start_cluster(3, f"--lease={options.lease}", on_disk=options.disk)
        leader = nodes[0].status()["leader"]
        loaded = next(node for node in nodes if (node.name == leader) == options.at_leader)
        prepare(loaded.redis_port, load)
        before = revisions(nodes)
        waits = measure(name, loaded.redis_port, [node.redis_port for node in nodes], load, options.seconds)
        peak_mib = max(node.peak_bytes() for node in nodes) / 2**20
        print(f" {peak_mib:9.0f} {steps_over(nodes, '0.01'):6.0f} {steps_over(nodes, '0.05'):6.0f}")
        faults = waits.errors[:3] + [f"{node.name} lost its lease" for node in nodes if "holds no lease" in node.log()]
        if revisions(nodes) != before:
            faults.append("the map has changed")
        for fault in faults:
            print(f"  FAULT: {fault}")
        return not faults


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     usage=argparse.SUPPRESS)
    parser.add_argument("dhtd", type=Path, metavar="DHTD")
    parser.add_argument("loads", nargs="*", metavar="LOAD", help=", ".join(LOADS))
    parser.add_argument("--seconds", type=float, default=10, help="for each load; default: 10")
    parser.add_argument("--lease", type=int, default=1000, help="in milliseconds; default: 1000")
    parser.add_argument("--disk", action="store_true", help="with data directories, in TMPDIR")
    parser.add_argument("--at-leader", action="store_true", help="the heavy client talks to the leader")
    options = parser.parse_intermixed_args()
    if unknown := set(options.loads) - set(LOADS):
        parser.error(f"unknown load {min(unknown)}; the loads are {', '.join(LOADS)}")
    raise_descriptor_limit()
    print(f"{'':20}  p99 ms  worst ms  pipelines  peak MiB    >10    >50")
    has_passed = True
    for name in options.loads or LOADS:
        load = LOADS[name]()
        has_passed = on_cluster(options, name, load) and has_passed
    return 0 if has_passed else 1


if __name__ == "__main__":
    sys.exit(main())
