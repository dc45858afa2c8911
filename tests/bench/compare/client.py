"""The page's table for dht::Client and hiredis on the same three nodes."""
from collections.abc import Iterator
from functools import partial
from typing import Any

import load
from page import Table
from sides import SET, Side, at_any_port, cpu_us_since, fill


def tables_client(bench: Any) -> Iterator[Table]:
    """GETs through dht::Client and through hiredis, 64 in flight, on one connection for each of three nodes."""
    gets = bench.turn_keys // 250 * 64
    with bench.programs.nodes(3, redis_option="--redis-cluster-port") as nodes:
        fill(bench, Side(nodes, at_any_port(bench.turn_keys), SET))

        def run(mode: str, count: int, port: int) -> float:
            program = bench.programs.client_load
            return float(load.output_of([program, mode, str(count), str(bench.turn_keys), str(port)]))

        def costs_us(mode: str, port: int) -> tuple[float, float]:
            before = nodes.cpu_seconds()
            of_client = run(mode, gets, port)
            return cpu_us_since(nodes, before) / gets, of_client

        costs = bench.alternate({"client": partial(costs_us, "client", nodes.port),
                                 "hiredis": partial(costs_us, "hiredis", nodes.redis_port)}, seconds=6)
        table = Table("client")
        for place, label in enumerate(("GET, in the servers", "GET, in the client")):
            table.add(label, "hiredis", *([pair[place] for pair in pairs] for pairs in costs.values()))
        yield table
        bench.figure("from construction to the first answer", run("first", 101, nodes.port) / 1000, "ms")
