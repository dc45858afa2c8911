#!/usr/bin/env python3
"""Compares dhtd with other servers and prints the cost of each and the ratio. See compare.sh.

   compare.py BUILD [--brief] [--turns N] [--write PAGE] [--dhtd FILE] [--old-dhtd FILE] [--redis-server FILE]
              [--megabytes N] [PART...]
"""
import argparse
import contextlib
import os
import pathlib
import signal
import sys
import time
import traceback

import breadth
import client
import durable
import ends
import heavy
import huge
import interfaces
import listings
import load
import moves
import one_node
import page
import peers
import pipelines
import production
import queues
import security
import strings
import structures
import transfers
import turns
import watches
from harness import raise_descriptor_limit
from machine import machine_table
from mixed import MixedLoad, percentile
from programs import Programs
from servers import LOAD_CORE, Failed

# Limits for the page's parts, with the default number of turns.
PART_SECONDS = 100
# Many rows, or turns that are long enough for compactions.
LONG_PART_SECONDS = {"breadth": 200, "pipelines": 400, "production": 900}
ALL_SECONDS = 310 + sum(LONG_PART_SECONDS.values())
TURNS = 15


class Bench:
    def __init__(self, programs, brief):
        self.programs = programs
        self.mixed = MixedLoad(programs.mixed_load)
        self.keys = 2_000 if brief else 1_000_000
        self.turn_keys = 2_000 if brief else 100_000
        self.zipf_keys = 200 if brief else 30_000
        self.elements = 300 if brief else 100_000
        self.called_elements = 300 if brief else 12_000
        self.huge_sizes = (1_000, 3_000) if brief else (1_000, 100_000, 10_000_000)
        self.backlog = 2_000 if brief else 5_000_000
        self.string_bytes = 15_000 if brief else 600_000
        self.bulk_keys = 10 if brief else 300
        self.bulk_depth = 50 if brief else 1000
        self.megabytes = 2 if brief else 200
        self.old_dhtd = None
        self.accounts = 200 if brief else 10_000
        self.zipf_seconds = 0.02 if brief else 1
        self.turns = 2 if brief else TURNS
        self.turn_seconds = 0.01 if brief else 0.07
        self.moved_keys = 2_000 if brief else 300_000
        self.moves = 1 if brief else 3
        self.grown_keys = 2_000 if brief else 100_000
        self.sizes = (1, 2, 4) if brief else (1, 2, 4, 8, 16)
        self.seconds = 1 if brief else 2
        self.tail_seconds = 2 if brief else 10
        self.ending_seconds = 0.5 if brief else 10
        self.tls_pipelines = (1,) if brief else (1, 16)
        self.tls_seconds = 0.05 if brief else 2
        self.pairs = 1 if brief else 7
        self.quiet_seconds = 1 if brief else 10
        self.connections = 100 if brief else 10_000
        self.patience = 1

    def alternate(self, sides, seconds=None, warm_up=True):
        """The turns of a row of the page. A row that takes more than `seconds` gets fewer."""
        if warm_up:
            turns.alternate(sides, 1)
        return turns.alternate(sides, self.turns, (seconds or 1.5 * len(sides)) * self.patience)

    def compare(self, what, ours, other, theirs):
        """`ours` and `theirs` are functions that each measure once."""
        costs = turns.alternate({"ours": ours, "theirs": theirs}, self.pairs)
        our_cost, their_cost, ratio = turns.cells(*costs.values())
        print(f"{what:44} {our_cost:>9} us CPU    {other:22} {their_cost:>9}  ratio {ratio}", flush=True)

    def tail(self, what, times):
        """`times` are sorted, in milliseconds."""
        p50, p99, p999 = (percentile(times, hundredths) for hundredths in (50, 99, 99.9))
        print(f"{what:44} p50 {p50:6.3f}  p99 {p99:6.3f}  p99.9 {p999:6.3f}  longest {times[-1]:7.3f} ms", flush=True)

    def ratio(self, what, other, ratio):
        self.figure(f"{what} / {other}", ratio, "")

    def figure(self, what, value, unit):
        print(f"{what:44} {value:9.2f} {unit}", flush=True)

    def against_ruler(self, what, server, method, key_file=None):
        with self.programs.ruler() as ruler:
            for together in (1, 16):
                self.compare(f"{what}, {together} at a time",
                             lambda: load.wrk(server, method, together, self.keys, self.seconds, key_file), "baseline",
                             lambda: load.wrk(ruler, "GET", together, self.keys, self.seconds))


def parts_of(prefix, *modules):
    return {name.removeprefix(prefix): part
            for module in modules for name, part in vars(module).items() if name.startswith(prefix)}


PAGE_PARTS = parts_of("tables_", strings, structures, client, interfaces, watches, listings, heavy, breadth, transfers,
                      pipelines, production)
PARTS = PAGE_PARTS | parts_of("part_", one_node, durable, peers, moves, ends, security, listings, pipelines, huge,
                              queues)


def run_page_part(bench, part, path, seconds):
    """Prints each table as soon as it is complete, and writes it into the page at `path`."""
    if seconds < 1:
        time_is_up()
    signal.alarm(int(seconds))
    try:
        with contextlib.closing(part(bench)) as tables:
            for table in tables:
                print(table.text, flush=True)
                if path:
                    text = page.with_table(path.read_text(encoding="utf-8"), table.name, table.text)
                    path.write_text(page.with_table(text, "machine", machine_table(bench)), encoding="utf-8")
                    path.with_suffix(".svg").write_text(page.chart(text), encoding="utf-8")
    finally:
        signal.alarm(0)


def run_parts(bench, names, path):
    """Returns the names of the parts that have failed."""
    failed, left = [], ALL_SECONDS * bench.patience
    for name in names:
        print(f"== {name}: {PARTS[name].__doc__}", flush=True)
        begun = time.monotonic()
        try:
            if name in PAGE_PARTS:
                limit = LONG_PART_SECONDS.get(name, PART_SECONDS) * bench.patience
                run_page_part(bench, PARTS[name], path, min(left, limit))
            else:
                PARTS[name](bench)
        except (Exception, SystemExit):  # the harness fails with SystemExit
            traceback.print_exc()
            failed.append(name)
        seconds = time.monotonic() - begun
        left -= seconds if name in PAGE_PARTS else 0
        print(f"== {name} took {seconds:.0f} s", flush=True)
    return failed


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("build")
    parser.add_argument("--brief", action="store_true", help="only show that everything runs")
    parser.add_argument("--turns", type=int, metavar="N", help="of each server; more turns raise the time limits, too")
    parser.add_argument("--write", type=pathlib.Path, metavar="PAGE", help="rewrite its tables, and the chart beside it")
    parser.add_argument("--dhtd", metavar="FILE", help="measure this program instead of the dhtd in BUILD")
    parser.add_argument("--old-dhtd", metavar="FILE", help="a further side of the parts pipelines and written")
    parser.add_argument("--megabytes", type=int, metavar="N", help="the size of the table in the part written")
    parser.add_argument("--redis-server", metavar="FILE", default="valkey-server", help="such as redis-server")
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    options = parser.parse_intermixed_args()
    unknown = [part for part in options.parts if part not in PARTS]
    if unknown:
        parser.error(f"'{unknown[0]}' is no part; there are: {', '.join(PARTS)}")
    bench = Bench(Programs(options.build, options.dhtd, options.redis_server), options.brief)
    bench.old_dhtd = options.old_dhtd
    bench.megabytes = options.megabytes or bench.megabytes
    if options.turns:
        bench.turns = bench.pairs = options.turns
        bench.patience = max(1, options.turns / TURNS)
    raise_descriptor_limit()
    os.sched_setaffinity(0, [int(LOAD_CORE)])
    if failed := run_parts(bench, options.parts or PAGE_PARTS, options.write):
        sys.exit(f"compare.py: these parts have failed: {' '.join(failed)}. All finished tables are kept, and the "
                 "others are unchanged. Name these parts to repeat only them.")


def time_is_up(*_):
    raise Failed("the time limit is reached")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # an exception, so that the servers are stopped, too
    signal.signal(signal.SIGALRM, time_is_up)
    main()
