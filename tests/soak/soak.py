#!/usr/bin/env python3
"""Shows that memory and descriptors stay flat, and that no write is lost, while nodes and credentials change.

   soak.py DHTD [--minutes 60]
"""
import argparse
import collections
import functools
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.dont_write_bytecode = True

import usage
from cluster import Churn
from connections import HttpConnection, RedisConnection
from harness import require
from harness.nodes import Servers
from traffic import VISITS, Writer

# Seconds between two steps of a thread. With these pauses the test and its nodes need a quarter of a core.
WRITER_PAUSE = 0.25
VISIT_PAUSE = 1
CHANGE_PAUSE = 14


class Soak:
    """Each writer, each kind of visit and the changes of the cluster have a thread. The first failure ends all."""

    def __init__(self, cluster):
        self._cluster = cluster
        self._changes = cluster.change_forever()
        self._writers = [Writer(kind, node) for node in cluster.permanent for kind in (HttpConnection, RedisConnection)]
        self._series = [series for node in cluster.permanent for series in usage.series_of(node)]
        self._change_counts = collections.Counter(joins=0, leaves=0, kills=0)
        self._visit_counts = dict.fromkeys(VISITS, 0)
        self._ending = threading.Event()

    def run(self, minutes):
        for writer in self._writers:
            writer.fill()
        self._run_threads(minutes)
        is_flat = all([series.judge() for series in self._series])
        for writer in self._writers:
            writer.verify_all()
        print("No acknowledged write is lost.", flush=True)
        require(is_flat, "memory or descriptors grow")

    def _run_threads(self, minutes):
        tasks = [(self._change_cluster, CHANGE_PAUSE), *((writer.step, WRITER_PAUSE) for writer in self._writers),
                 *((functools.partial(self._visit, visit), VISIT_PAUSE) for visit in VISITS)]
        with ThreadPoolExecutor(len(tasks)) as pool:
            futures = [pool.submit(self._repeat, *task) for task in tasks]
            try:
                self._observe(minutes)
            finally:
                self._ending.set()
        for future in futures:
            future.result()

    def _repeat(self, step, pause):
        try:
            while not self._ending.wait(pause * random.uniform(0.9, 1.1)):
                step()
        finally:
            self._ending.set()

    def _change_cluster(self):
        self._change_counts[next(self._changes)] += 1
        self._cluster.rotate_credentials()

    def _visit(self, visit):
        visit(random.choice(self._cluster.permanent))
        self._visit_counts[visit] += 1

    def _observe(self, minutes):
        begun = time.monotonic()
        for minute in range(1, minutes + 1):
            while time.monotonic() - begun < 60 * minute:
                if self._ending.wait(1):
                    return
                # A guest takes entries and adds connections, so only samples without a guest are comparable.
                if self._cluster.is_at_rest:
                    for series in self._series:
                        series.sample(time.monotonic() - begun)
            self._print_progress(minute)

    def _print_progress(self, minute):
        nodes = self._cluster.permanent
        print(f"{minute:3} min  MiB", *(f"{usage.resident_mebibytes(node):.1f}" for node in nodes),
              " descriptors", *map(usage.descriptors, nodes),
              " requests", sum(writer.requests for writer in self._writers),
              " unavailable", sum(writer.unavailable for writer in self._writers),
              " visits", sum(self._visit_counts.values()),
              *(f" {kind} {count}" for kind, count in self._change_counts.items()), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("dhtd", metavar="DHTD")
    parser.add_argument("--minutes", type=int, default=60)
    options = parser.parse_args()
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # an exception, so that the nodes are killed, too
    directory = pathlib.Path(tempfile.mkdtemp(prefix="dhtd-soak-"))
    print(f"The logs are in {directory}. They are kept if the test fails.", flush=True)
    begun = time.monotonic()
    with Servers(options.dhtd, parent=directory, logs=directory) as servers:
        cluster = Churn(servers)
        cluster.start()
        Soak(cluster).run(options.minutes)
        cluster.stop()
    shutil.rmtree(directory)
    print(f"The test and its nodes have used {sum(os.times()[:4]) / (time.monotonic() - begun):.2f} cores.")
    print("Verdict: flat.")


if __name__ == "__main__":
    main()
