"""The page's table for a light client beside a heavy one. The clients are those of tests/bench/isolation."""
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from functools import partial
from typing import Any

from bench.isolation.clients import prepare, run_heavy, run_light
from bench.isolation.loads import LOADS, Load
from harness import require
from page import Table
from servers import Server, eventually
from sides import is_idle

LABELS = {"set": "pipelines of 10,000 `SET`s", "multi-sinter": "a `MULTI` of 40 `SINTER`s of 100,000 members",
          "hset": "`HSET` on 100,000 fields, from 32 connections", "bitcount": "`BITCOUNT` of 1 MB",
          "expire": "`EXPIRE` of 1 MB, from 16 connections", "get": "`GET` of 1 MB, from 500 connections",
          "subscribers": "1,000 subscribers that do not read", "patterns": "10,000 patterns"}


def longest_wait_ms(pool: ProcessPoolExecutor, server: Server, load: Load, seconds: float) -> float:
    heavy = pool.submit(run_heavy, server.ports[-1], load, seconds)
    waits = run_light(server.ports, heavy.done)
    heavy.result()
    require(not waits.errors, f"the light client got errors: {waits.errors[:3]}")
    eventually(partial(is_idle, server), "the end of the heavy client's requests")
    return float(waits.quantile_ms(1))


def tables_heavy(bench: Any) -> Iterator[Table]:
    """The longest wait of a light client in a turn of a heavy one, at three nodes and at one other server."""
    table, other = Table("heavy", "longest wait in ms"), bench.programs.redis_name
    with ProcessPoolExecutor(1) as pool, bench.programs.nodes(3) as nodes, bench.programs.redis() as redis:
        for name, label in LABELS.items():
            load = LOADS[name]()
            sides = {}
            for side, server in (("dhtd", nodes), (other, redis)):
                prepare(server.port, load)
                sides[side] = partial(longest_wait_ms, pool, server, Load(load.pipelines, silent=load.silent),
                                      4 * bench.turn_seconds)
            table.add(label, other, *bench.alternate(sides, seconds=3.5, warm_up=False).values())
        yield table
