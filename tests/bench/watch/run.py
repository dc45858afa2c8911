"""Measures watches and consistent exports on real nodes. Without PART, all parts run.

Usage: PYTHONPATH=tests python3 -B tests/bench/watch/run.py DHTD [PART...] [--baseline DHTD] [--dht DHT] [--quick]

    cost      instructions per write with no watcher, beside --baseline (needs valgrind)
    watchers  what 1 and 1,000 watchers on one node cost the other nodes
    rate      whether one watcher keeps up with 50,000 changes a second
    stalled   write rate and memory with a watcher that never reads
    rest      CPU time of a cluster at rest, with and without a watch
    prefixes  what 1 and 1,000 quiet prefixes cost at rest, and a write
    index     CPU time of a listing and a watch in a large table, with and without --index-prefix
    export    the longest wait of a writer during dht export

Values have 100 bytes, and no prefix has a hash tag, so each watch follows all partitions. TMPDIR must be on a disk.
The exit code is 1 if a write fails, or if a watcher misses an event without a reset. A slow figure fails nothing.
"""
import argparse
from pathlib import Path

from cost import cost
from export import export
from harness import raise_descriptor_limit
from index import index
from setting import Setting
from throughput import rate, stalled
from watchers import prefixes, rest, watchers

PARTS = {part.__name__: part for part in (cost, watchers, rate, stalled, rest, prefixes, index, export)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter,
                                     usage=argparse.SUPPRESS)
    parser.add_argument("dhtd", type=Path, metavar="DHTD")
    parser.add_argument("parts", nargs="*", metavar="PART")
    parser.add_argument("--baseline", type=Path, metavar="DHTD", help="the dhtd of another commit, built the same way")
    parser.add_argument("--dht", type=Path, help="default: beside DHTD, or in its build directory")
    parser.add_argument("--quick", action="store_true", help="short runs, which only show that the parts work")
    options = parser.parse_intermixed_args()
    parts = options.parts or list(PARTS)
    if unknown := set(parts) - set(PARTS):
        parser.error(f"unknown part {min(unknown)}; the parts are {', '.join(PARTS)}")
    dhtd = options.dhtd.absolute()
    dht = options.dht or (dhtd.with_name("dht") if dhtd.with_name("dht").is_file() else dhtd.parent.parent / "dht/dht")
    if "export" in parts and not dht.is_file():
        parser.error(f"{dht} is missing; name the program dht with --dht")
    raise_descriptor_limit()
    setting = Setting(dhtd, dht.absolute(), options.baseline and options.baseline.absolute(), options.quick)
    for part in parts:
        PARTS[part](setting)


if __name__ == "__main__":
    main()
