"""Parts of the comparison: a node that keeps everything on disk."""
import contextlib
import os
import statistics
import tempfile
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


def part_durable(bench):
    """Synced PUTs of dhtd, etcd and Redis (appendfsync always), all on the same disk."""
    with tempfile.TemporaryDirectory(dir=bench.programs.build) as folder:
        synced_puts(bench, folder)


def part_disk(bench):
    """How long a killed node takes to restart; GETs from its cache, the system's page cache and the disk."""
    with bench.programs.nodes(1, copies=2, options=["--sync=none"], disk=bench.programs.build) as node:
        bench.mixed.most(node, keys=bench.keys, each="put")
        after_fill = restart(node)
        again = statistics.median(restart(node) for _ in range(min(3, bench.pairs)))
        bench.figure(f"restart, {bench.keys} entries, after a fill", after_fill * 1000, "ms")
        bench.figure(f"restart, {bench.keys} entries, again", again * 1000, "ms")
        reads(bench, node)


def synced_puts(bench, folder):
    with contextlib.ExitStack() as stack:
        ours = stack.enter_context(bench.programs.nodes(1, copies=2, disk=folder))
        redis = stack.enter_context(bench.programs.redis("--dir", folder, "--appendonly", "yes", "--appendfsync", "always"))
        others = {"etcd": (stack.enter_context(bench.programs.etcd(1, disk=folder)), "etcd"),
                  bench.programs.redis_name: (redis, "redis")}
        for connections in (1, 64):
            def rate(server, speaks):
                return bench.mixed.most(server, speaks=speaks, connections=connections, puts=100,
                                        keys=bench.etcd_keys, seconds=bench.seconds)

            for name, (server, speaks) in others.items():
                bench.rates(f"synced PUT, {connections} connections", lambda: rate(ours, "dhtd"), name,
                            lambda: rate(server, speaks))

        def pipelined(server):
            begun = time.monotonic()
            load.redis_requests(server, server.port, "SET", 16, bench.redis_requests, bench.etcd_keys)
            return bench.redis_requests / (time.monotonic() - begun)

        bench.rates("synced PUT, 64 connections, 16 at a time", lambda: pipelined(ours), bench.programs.redis_name,
                    lambda: pipelined(redis))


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
