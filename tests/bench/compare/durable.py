"""Parts of the comparison: a node that keeps everything on disk."""
import contextlib
import os
import statistics
import time

import load
from servers import eventually


def restart(server, *options):
    """Kills the only node and starts it again, with syncs. Returns the seconds until it answers a GET."""
    node, = server.all
    node.kill()
    node.options = [option for option in node.options if option != "--sync=none"]
    begun = time.monotonic()
    node.start(*options)
    eventually(lambda: node.get(f"/db/key:{0:012}"), "an answer of the node that was started again", 120)
    return time.monotonic() - begun


def forget_files(server):
    """Drops the data files from the system's page cache, so that the next reads go to the disk."""
    for path in server.all[0].data_directory.iterdir():
        with contextlib.suppress(OSError), open(path, "rb") as file:
            os.fdatasync(file.fileno())
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def part_disk(bench):
    """How long a killed node takes to restart; GETs from its cache, the system's page cache and the disk."""
    with bench.programs.nodes(1, options=["--sync=none"], disk=bench.programs.build) as node:
        bench.mixed.most(node, keys=bench.keys, each="put")
        after_fill = restart(node)
        again = statistics.median(restart(node) for _ in range(min(3, bench.pairs)))
        bench.figure(f"restart, {bench.keys} entries, after a fill", after_fill * 1000, "ms")
        bench.figure(f"restart, {bench.keys} entries, again", again * 1000, "ms")
        reads(bench, node)


def reads(bench, node):
    def cost():
        return load.wrk(node, "GET", 1, bench.keys, bench.seconds)

    def rate():
        return bench.mixed.most(node, keys=bench.keys, seconds=bench.seconds)

    with bench.programs.nodes(1) as in_memory:
        bench.mixed.most(in_memory, keys=bench.keys, each="put")
        for cache, where in ((bench.keys * 1000, "all in the cache"), (bench.keys * 25, "a quarter in the cache")):
            restart(node, "--cache", str(cache))
            bench.mixed.most(node, keys=bench.keys, each="get")
            bench.compare(f"GET, {where}", cost, "in memory only",
                          lambda: load.wrk(in_memory, "GET", 1, bench.keys, bench.seconds))
            bench.figure(f"GET, {where}", rate(), "requests/s")
        # Until here, entries that were not in the node's cache came from the system's page cache.
        forget_files(node)
        bench.figure("the same, the rest from the disk at first", rate(), "requests/s")
