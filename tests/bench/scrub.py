"""Measures the latency of a light client without and during a background pass of the scrub, in alternating runs.

Three durable nodes run on this machine. They are restarted for each run: with the scrub off, or with one pass after the
other at the default rate. Run this with PYTHONPATH=tests.
"""
import argparse
import random
import statistics
import time

from harness import require
from harness.nodes import Node, Servers
from harness.resp import Connection

BATCH = 500
PAUSE_S = 0.001


def fill(node: Node, entries: int, value_bytes: int) -> None:
    with Connection(node.port) as redis:
        for first in range(0, entries, BATCH):
            keys = range(first, min(first + BATCH, entries))
            replies = redis.pipeline(("SET", key, random.randbytes(value_bytes)) for key in keys)
            require(set(replies) == {"OK"}, "a put has failed")


def restart(servers: Servers, nodes: list[Node], scrubs: bool) -> None:
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start(f"--scrub-interval={'1ms' if scrubs else 0}")
    servers.wait_until_safe(nodes)
    servers.wait_for("all members report their scrub", lambda: all(
        member["scrub"] and member["scrub"]["running"] == scrubs for member in nodes[0].status()["members"]))


def measure(node: Node, entries: int, value_bytes: int, seconds: float) -> dict[str, list[float]]:
    """Returns the milliseconds of each request, by command."""
    times: dict[str, list[float]] = {"GET": [], "SET": []}
    end = time.monotonic() + seconds
    with Connection(node.port) as redis:
        while time.monotonic() < end:
            for command, value in (("GET", []), ("SET", [random.randbytes(value_bytes)])):
                begin = time.perf_counter()
                reply = redis.raw(command, random.randrange(entries), *value)
                times[command].append(1000 * (time.perf_counter() - begin))
                require(not reply.startswith((b"-", b"$-1")), f"{command} gives {reply!r}")
                time.sleep(PAUSE_S)
    return times


def compare(arguments: argparse.Namespace, entries: int, value_bytes: int) -> None:
    p99s: dict[tuple[str, bool], list[float]] = {}
    with Servers(arguments.dhtd) as servers:
        nodes = servers.start_cluster(3, "--threads=1", "--lease=1000", f"--partitions={arguments.partitions}",
                                      on_disk=True)
        fill(nodes[0], entries, value_bytes)
        for scrubs in (False, True) * arguments.runs:
            restart(servers, nodes, scrubs)
            measure(nodes[0], entries, value_bytes, arguments.seconds / 3)  # takeovers and cold caches do not count
            for command, times in measure(nodes[0], entries, value_bytes, arguments.seconds).items():
                p99s.setdefault((command, scrubs), []).append(sorted(times)[len(times) * 99 // 100])
    for command in ("GET", "SET"):
        without, during = p99s[command, False], p99s[command, True]
        cells = " | ".join(f"{statistics.median(runs):.2f} ({min(runs):.2f} to {max(runs):.2f})"
                           for runs in (without, during))
        ratio = statistics.median(during) / statistics.median(without)
        print(f"| {entries} of {value_bytes} B | {command} | {cells} | {ratio:.2f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--entries", type=int, default=200_000, help="of 10 bytes; a tenth as many have 1 kB")
    parser.add_argument("--partitions", type=int, default=64)
    parser.add_argument("--runs", type=int, default=3, help="of each kind; the table has the median and the range")
    parser.add_argument("--seconds", type=float, default=3, help="of each run")
    parser.add_argument("--brief", action="store_true", help="only show that the benchmark works")
    arguments = parser.parse_args()
    if arguments.brief:
        arguments.entries, arguments.runs, arguments.seconds = 2000, 1, 0.5
    print("| entries | command | p99 without a pass, ms | p99 during a pass, ms | ratio |\n|---|---|---|---|---|")
    compare(arguments, arguments.entries, 10)
    compare(arguments, arguments.entries // 10, 1000)


if __name__ == "__main__":
    main()
