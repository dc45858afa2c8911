"""A part of the comparison: dht::Client and hiredis on the same three nodes."""
import statistics
from typing import Any

import load
from servers import LOAD_CORE


def part_client(bench: Any) -> None:
    """GETs through dht::Client and through hiredis, 64 in flight, on one connection for each of three nodes."""
    keys = bench.keys // 10
    gets = bench.redis_requests * 12
    with bench.programs.nodes(3, copies=2, redis_option="--redis-cluster-port") as nodes:
        load.fill(nodes.port, 0, keys)

        def run(mode: str, count: int, port: int) -> float:
            program = f"{bench.programs.build}/tests/bench/bench_client"
            return float(load.output_of(["taskset", "-c", LOAD_CORE, program, mode, str(count), str(keys), str(port)]))

        def costs_us(mode: str, port: int) -> tuple[float, float]:
            before = nodes.cpu_seconds()
            of_client = run(mode, gets, port)
            return (nodes.cpu_seconds() - before) / gets * 1e6, of_client

        pairs = [(costs_us("client", nodes.port), costs_us("hiredis", nodes.redis_port)) for _ in range(bench.pairs)]
        for side, name in enumerate(("the servers", "the client")):
            what = f"CPU of {name} for a GET"
            ours, theirs = (statistics.median(pair[client][side] for pair in pairs) for client in (0, 1))
            bench.figure(f"{what}, dht::Client", ours, "us")
            bench.figure(f"{what}, hiredis", theirs, "us")
            bench.ratio(what, "hiredis", ours / theirs)
        bench.figure("from construction to the first answer", run("first", 101, nodes.port) / 1000, "ms")
