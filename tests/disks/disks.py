"""Damages the files of real nodes under a checked load. No write may be lost, and three copies must come back.

    PYTHONPATH=tests python3 tests/disks/disks.py DHTD DHT ['one.wal.*' ...] [--logs DIR]

A case of the matrix is named OUTAGE.FILE.FAULT. The outage is kill -9 of "one" node or of "all", or a clean "stop".
"""
import argparse
import concurrent.futures
import fnmatch
import os
import pathlib
import traceback

from cases import all_cases
from cluster import Cluster, was_replaced
from harness import now_s, require, say


def passes(name, case, arguments):
    start_s = now_s()
    try:
        with Cluster(arguments.dhtd, arguments.dht, arguments.logs and arguments.logs / name) as cluster:
            case(cluster)
            cluster.finish()
            replaced = list(filter(was_replaced, cluster.all))
    except (Exception, SystemExit):
        say(f"FAILED {name}\n{traceback.format_exc()}")
        return False
    say(f"ok {name} in {now_s() - start_s:.0f} s; replaced: {replaced}")
    return True


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dhtd", type=os.path.abspath)
    parser.add_argument("dht", type=os.path.abspath)
    parser.add_argument("patterns", nargs="*", default=["*"], help="run only the cases with such names")
    parser.add_argument("--clusters", type=int, default=10, help="how many cases run at a time")
    parser.add_argument("--logs", type=pathlib.Path, help="keep the logs of the nodes in this directory")
    arguments = parser.parse_args()
    with concurrent.futures.ThreadPoolExecutor(arguments.clusters) as executor:
        runs = {name: executor.submit(passes, name, case, arguments) for name, case in all_cases().items()
                if any(fnmatch.fnmatch(name, pattern) for pattern in arguments.patterns)}
    require(runs, "no case has such a name")
    failed = [name for name, run in runs.items() if not run.result()]
    require(not failed, " ".join(failed))
    say(f"{len(runs)} cases passed")


if __name__ == "__main__":
    main()
