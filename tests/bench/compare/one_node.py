"""Parts of the comparison: one or two nodes beside the ruler."""
import contextlib
import resource
import tempfile
import time

import load
from harness.clients import HttpClient
from servers import BOTH_CORES, SERVER_CORE, http


def part_single(bench):
    """GET and PUT on one node, and what an entry takes in memory."""
    with bench.programs.nodes(1) as node:
        time.sleep(1)
        empty = node.resident_bytes()
        load.fill(node.port, 0, bench.keys)
        time.sleep(bench.quiet_seconds)
        per_entry = (node.resident_bytes() - empty) / bench.keys
        bench.figure("memory per entry, 16 + 100 bytes", per_entry, "bytes")
        bench.against_ruler("GET, single node", node, "GET")
        bench.against_ruler("PUT, single node", node, "PUT")


def part_eviction(bench):
    """PUT at a node that has room for half of the keys that wrk sends in turn, so that each PUT evicts an entry."""
    keys = 1_000_000_000
    with bench.programs.nodes(1, options=("--max-memory", "32M", "--when-full", "evict")) as full, \
            bench.programs.nodes(1) as roomy:
        load.fill(full.port, 0, bench.keys // 4)
        for together in (1, 16):
            bench.compare(f"PUT at a full node, {together} at a time",
                          lambda: load.wrk(full, "PUT", together, keys, bench.seconds), "with room",
                          lambda: load.wrk(roomy, "PUT", together, keys, bench.seconds))


def part_forwarded(bench):
    """GET through a node that has no copy of the key."""
    with bench.programs.nodes(2, copies=1) as nodes, tempfile.NamedTemporaryFile() as others:
        load.fill(nodes.port, 0, bench.keys)
        listed = http(nodes.ports[1], "GET", "/db").replace(b"\r\n", b"\n")
        others.write(listed)
        others.flush()
        bench.against_ruler("GET through the other of two nodes", nodes, "GET", others.name)


def part_copies(bench):
    """PUT with a backup."""
    with bench.programs.nodes(2) as nodes:
        load.fill(nodes.port, 0, bench.keys)
        bench.against_ruler("PUT, two nodes, two copies", nodes, "PUT")


def part_connections(bench):
    """A new connection for each request; the server closes it."""
    with bench.programs.nodes(1) as node, bench.programs.ruler("close") as ruler:
        load.fill(node.port, 0, bench.keys)
        bench.compare("GET, a connection per request", lambda: load.wrk_closing(node, bench.keys, bench.seconds),
                      "baseline that closes", lambda: load.wrk_closing(ruler, bench.keys, bench.seconds))


def part_threads(bench):
    """Two threads compared with one: on the core of the servers, and on both cores, one of which the load uses, too."""
    with bench.programs.nodes(1) as one:
        load.fill(one.port, 0, bench.keys)
        for cores, where in ((SERVER_CORE, "on one core"), (BOTH_CORES, "on both cores")):
            with bench.programs.nodes(1, threads=2, cores=cores) as two:
                load.fill(two.port, 0, bench.keys)
                for method in ("GET", "PUT"):
                    bench.compare(f"{method}, two threads {where}",
                                  lambda: load.wrk(two, method, 1, bench.keys, bench.seconds), "one thread",
                                  lambda: load.wrk(one, method, 1, bench.keys, bench.seconds))


def part_idle(bench):
    """Memory of idle connections."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (bench.connections + 1000, bench.connections + 1000))
    with bench.programs.nodes(1) as node, contextlib.ExitStack() as stack:
        before = node.resident_bytes()
        for _ in range(bench.connections):
            stack.enter_context(HttpClient(node.port)).request("GET", "/db/none")
        bench.figure(f"{bench.connections} idle connections, in all", (node.resident_bytes() - before) / 2**20, "MiB")


def part_start(bench):
    """From the start of the process to its first answer."""
    times = []
    for _ in range(bench.pairs):
        begun = time.monotonic()
        with bench.programs.nodes(1) as node:
            http(node.port, "GET", "/")
            times.append(time.monotonic() - begun)
    bench.figure("start to first answer, worst", max(times) * 1000, "ms")
