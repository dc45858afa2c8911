"""Counts the instructions and system calls of a request, in all nodes together. Needs valgrind.

A row is named SETUP PROTOCOL OPERATION CONNECTIONSxPIPELINE, and then what changes from head to head.

    one    one node in memory
    three  three nodes in memory with two copies; two of three requests are forwarded
    disk   one node that syncs each write. Its storage threads run freely, so a figure is the median of five

The operations mget and mset have two keys, nearly always in two partitions: a snapshot, and a transaction.
At three nodes, a pipeline of sets is a transaction over several partitions, too.
features.py describes the operations on collections, on large strings and on the whole table.

The nodes' clocks stand still, their seeds are fixed, and their event loops run one at a time (lockstep.py), so a busy
machine gets the same counts within 1 %. The counts leave out the kernel's work, cache misses, timers and compactions,
so confirm a gain in CPU time.
"""
import argparse
import json
import platform
import re
import shutil
import statistics
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from itertools import groupby
from pathlib import Path

from harness import require
from harness.nodes import Servers
from lockstep import INSTRUMENT, Lockstep
from rounds import Rounds, fill
from rows import ROWS, Row
from verdict import TOLERANCE, WIDE_TOLERANCE, Counts, rises, toolchain_differences

RECORDED = Path(__file__).with_name("recorded.json")
RECORD_COMMAND = "ninja -C build/release record_counts"
SKIPPED = 77
# The first requests of a connection cost more.
WARM_UP_ROUNDS = 9


def toolchain(dhtd: Path) -> dict[str, str]:
    """Leaves out Debian's revisions, so that a security update does not end the check."""
    program = dhtd.read_bytes()
    compilers = {b" ".join(found).decode() for pattern in (rb"(GCC): \([^)]*\) ([\d.]+)", rb"(clang) version ([\d.]+)")
                 for found in re.findall(pattern, program)}
    system = platform.freedesktop_os_release()
    return {"architecture": platform.machine(), "system": f"{system['ID']} {system.get('VERSION_ID', '')}",
            "compiler": " and ".join(sorted(compilers)) or "unknown",
            "allocator": "jemalloc" if b"libjemalloc.so" in program else "that of the C library"}


def count_row(cluster: Lockstep, row: Row, keep: Path | None) -> Counts:
    count = row.rounds
    with ExitStack() as stack:
        rounds = Rounds(stack, cluster, row)
        rounds.prepare()
        rounds.run(WARM_UP_ROUNDS)
        samples = [cluster.count(partial(rounds.run, count), keep / str(row).replace(" ", "-") if keep else None)
                   for _ in range(5 if row.setup == "disk" else 1)]
    instructions, system_calls = (statistics.median(column) / (count * row.connections * row.depth)
                                  for column in zip(*samples, strict=True))
    return {"instructions": round(instructions), "system calls": round(system_calls, 4)}


def measure(options: argparse.Namespace, rows: list[Row]) -> Iterator[tuple[str, Counts]]:
    print(f"{'':32} instructions  system calls")
    for setup, of_setup in groupby(rows, lambda row: row.setup):
        with Servers(options.dhtd.absolute(), patience=300) as servers:
            cluster = Lockstep(servers, options.library.absolute(), 3 if setup == "three" else 1, setup == "disk")
            fill(cluster)
            cluster.tell_nodes(INSTRUMENT)
            for row in of_setup:
                counts = count_row(cluster, row, options.keep)
                print(f"{row!s:32} {counts['instructions']:12} {counts['system calls']:13.3f}", flush=True)
                yield str(row), counts


def check(options: argparse.Namespace, rows: list[Row]) -> int:
    recorded = json.loads(RECORDED.read_text(encoding="utf-8"))
    if differences := toolchain_differences(recorded["toolchain"], toolchain(options.dhtd)):
        print(f"SKIPPED: the recorded counts hold only for their toolchain, and here {'; '.join(differences)}. "
              f"To judge a change here, record its parent commit first: {RECORD_COMMAND}")
        return SKIPPED
    measured = dict(measure(options, rows))
    noisy = {str(row) for row in rows if row.is_noisy}
    if risen := rises(recorded["rows"], measured, noisy):
        print(*risen, f"FAILED: a count must rise by less than {TOLERANCE:.0%}, or {WIDE_TOLERANCE:.0%} if its request "
              "visits each partition. Find the cause with --keep and callgrind_annotate. "
              f"If the cost is intended, record it: {RECORD_COMMAND}", sep="\n")
        return 1
    if rises(measured, recorded["rows"], noisy):
        print(f"Some counts have fallen. To guard the gain, record them: {RECORD_COMMAND}")
    if any(count < recorded["rows"][row][name] * 0.8 for row in measured for name, count in measured[row].items()):
        print("FAILED: a count has fallen by a fifth. Unless a change explains that, the profile is incomplete.")
        return 1
    return 0


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dhtd", type=Path, metavar="DHTD")
    parser.add_argument("library", type=Path, metavar="LIBRARY", help="liblockstep.so, from the build directory")
    parser.add_argument("--keep", type=Path, metavar="DIR", help="keep the profiles, for callgrind_annotate")
    mode = parser.add_mutually_exclusive_group()
    mode.add_argument("--rows", default="", metavar="REGEX", help="only the rows whose names match")
    mode.add_argument("--check", action="store_true", help=f"compare the rows in memory with {RECORDED.name}")
    mode.add_argument("--record", action="store_true", help=f"write the rows in memory to {RECORDED.name}")
    options = parser.parse_args()
    require(shutil.which("valgrind"), "valgrind is missing. Install it: sh tests/provide.sh")
    if options.keep:
        options.keep.mkdir(parents=True, exist_ok=True)
    in_memory = [row for row in ROWS if row.setup != "disk"]
    if options.check:
        return check(options, in_memory)
    rows = in_memory if options.record else [row for row in ROWS if re.search(options.rows, str(row))]
    require(rows, f"no row matches. The rows are: {', '.join(map(str, ROWS))}")
    measured = dict(measure(options, rows))
    if options.record:
        record = {"toolchain": toolchain(options.dhtd), "rows": measured}
        RECORDED.write_text(json.dumps(record, indent=2) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())
