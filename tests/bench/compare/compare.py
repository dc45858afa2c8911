#!/usr/bin/env python3
"""Compares dhtd with other servers and prints the cost of each and the ratio. See compare.sh.

   compare.py BUILD [--brief] [--pairs N] [--plot FILE.svg] [--dhtd FILE] [--redis-server FILE] [PART...]
"""
import argparse
import re
import signal
import subprocess
import sys
import tempfile

import client
import durable
import ends
import load
import moves
import one_node
import peers
import redis_protocol
import security
import structures
from mixed import MixedLoad, percentile
from programs import Programs
from servers import Failed


class Bench:
    def __init__(self, programs, brief):
        self.programs = programs
        self.mixed = MixedLoad(programs.mixed_load)
        self.keys = 2_000 if brief else 1_000_000
        self.etcd_keys = 500 if brief else 100_000
        self.moved_keys = 2_000 if brief else 300_000
        self.moves = 1 if brief else 3
        self.grown_keys = 2_000 if brief else 100_000
        self.sizes = (1, 2, 4) if brief else (1, 2, 4, 8, 16)
        self.seconds = 1 if brief else 2
        self.tail_seconds = 2 if brief else 10
        self.ending_seconds = 0.5 if brief else 10
        self.redis_requests = 1_000 if brief else 80_000
        self.tls_pipelines = (1,) if brief else (1, 16)
        self.tls_seconds = 0.05 if brief else 2
        self.pairs = 1 if brief else 7
        self.quiet_seconds = 1 if brief else 10
        self.connections = 100 if brief else 10_000
        self.rows = []

    def compare(self, what, ours, other, theirs):
        """`ours` and `theirs` are functions that each measure once."""
        our_cost, their_cost, ratio = load.interleaved(ours, theirs, self.pairs)
        self.rows.append((f"{what} / {other}", ratio))
        print(f"{what:44} {our_cost:9.2f} us CPU    {other:22} {their_cost:9.2f}  ratio {ratio:5.2f}",
              flush=True)
        return our_cost, their_cost

    def rates(self, what, ours, other, theirs):
        """Like compare(), for functions that measure requests per second."""
        our_rate, their_rate, ratio = load.interleaved(ours, theirs, self.pairs)
        self.rows.append((f"{what} / {other}", 1 / ratio))
        print(f"{what:44} {our_rate:9.0f} per second  {other:22} {their_rate:9.0f}  ratio {ratio:5.2f}", flush=True)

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


PARTS = {name[5:].replace("_", "-"): part
         for module in (one_node, durable, peers, moves, redis_protocol, structures, ends, security, client)
         for name, part in vars(module).items() if name.startswith("part_")}


def plot(rows, path):
    """Draws the cost beside other servers as bars. The first row is on top."""
    rows = [row for row in rows if re.search("/ (Redis|Valkey|etcd)", row[0]) and "baseline" not in row[0]]
    with tempfile.NamedTemporaryFile("w", suffix=".dat") as data:
        for place, (what, ratio) in enumerate(rows):
            data.write(f'"{what}" {-place} {ratio:.3f}\n')
        data.flush()
        subprocess.run(["gnuplot", "-e", f"""
            set terminal svg size 900,{120 + 18 * len(rows)} background 'white'; set output '{path}';
            set logscale x; set xrange [0.05:20]; set xtics (0.1, 0.2, 0.5, 1, 2, 5, 10); set grid x; unset key;
            set xlabel 'time per request, dhtd / other server (left of 1: dhtd is faster)';
            set yrange [{0.3 - len(rows)}:0.7]; set style fill solid 0.7 noborder;
            plot '{data.name}' using (1):2:(1):3:($2-0.35):($2+0.35):($3 < 1 ? 0x4477aa : 0xcc6644):ytic(1)
                     with boxxyerror linecolor rgb variable"""], check=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("build")
    parser.add_argument("--brief", action="store_true", help="only show that everything runs")
    parser.add_argument("--pairs", type=int, metavar="N", help="of runs, ours and theirs, that a figure is the median of")
    parser.add_argument("--plot", metavar="FILE.svg")
    parser.add_argument("--dhtd", metavar="FILE", help="measure this program instead of the dhtd in BUILD")
    parser.add_argument("--redis-server", metavar="FILE", default="redis-server", help="such as valkey-server")
    parser.add_argument("parts", nargs="*", metavar="PART", help=", ".join(PARTS))
    options = parser.parse_intermixed_args()
    unknown = [part for part in options.parts if part not in PARTS]
    if unknown:
        parser.error(f"'{unknown[0]}' is no part; there are: {', '.join(PARTS)}")
    bench = Bench(Programs(options.build, options.dhtd, options.redis_server), options.brief)
    if options.pairs:
        bench.pairs = options.pairs
    for name in options.parts or PARTS:
        print(f"== {name}: {PARTS[name].__doc__}", flush=True)
        PARTS[name](bench)
    if options.plot:
        plot(bench.rows, options.plot)


def stop(*_):
    raise Failed("told to stop")


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, stop)  # an exception, so that the servers are stopped, too
    try:
        main()
    except Failed as failure:
        sys.exit(f"compare.py: {failure}")
