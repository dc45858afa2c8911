"""The page's tables for transactions: the production cluster and etcd move money between accounts. See banks.h."""
import statistics
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any, NamedTuple

import turns
from page import PlainTable, Table
from production import Contender
from servers import Failed

LABELS = {"add": "by `add`", "compare": "by reads and conditional writes"}
UNITS = ("CPU time in us", "transfers per second", "p99 in ms")
FEW_ACCOUNTS = 10


class Turn(NamedTuple):
    """The CPU time and the attempts are the means for one transfer."""
    cpu_us: float
    rate: float
    p99_ms: float
    attempts: float


class Transfers:
    def __init__(self, stack: ExitStack, server: Contender, way: str, accounts: int) -> None:
        self.server, self.way = server, way
        self.process = stack.enter_context(subprocess.Popen(
            [server.programs.transfer_load, *server.load_options, f"way={way}", f"prefix={way}:",
             f"accounts={accounts}", f"authority={server.site.authority.read_text()}"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        stack.callback(self.process.kill)
        self.turn(0)

    def turn(self, seconds: float) -> Turn:
        assert self.process.stdin and self.process.stdout
        before = self.server.cpu_seconds()
        self.process.stdin.write(b"%f\n" % seconds)
        if not (line := self.process.stdout.readline()):
            raise Failed(f"the load has failed with way={self.way}")
        transfers, elapsed, p99_ms, attempts = map(float, line.split())
        cpu_us = (self.server.settled_cpu_seconds() - before) * 1e6
        return Turn(cpu_us / transfers, transfers / elapsed, p99_ms, attempts / transfers)

    def check_balances(self) -> None:
        self.process.communicate()
        if self.process.returncode != 0:
            raise Failed(f"the check of the balances has failed with way={self.way}")


def start_servers(stack: ExitStack, bench: Any) -> tuple[Contender, Contender]:
    dhtd = stack.enter_context(Contender(bench.programs))
    dhtd.run_dhtd()
    etcd = stack.enter_context(Contender(bench.programs))
    etcd.run_etcd()
    return dhtd, etcd


def measure(bench: Any, servers: dict[str, Contender], accounts: int) -> dict[str, list[Turn]]:
    """`servers` has the server for each way. Returns the turns of each way."""
    with ExitStack() as stack:
        loads = {way: Transfers(stack, server, way, accounts) for way, server in servers.items()}
        results = turns.alternate({way: partial(load.turn, bench.zipf_seconds) for way, load in loads.items()},
                                  bench.pairs)
        for load in loads.values():
            load.check_balances()
    return results


def tables_transfers(bench: Any) -> Iterator[Table]:
    """Transfers between random accounts in the cluster of make-cluster, beside etcd's Txn."""
    with ExitStack() as stack:
        dhtd, etcd = start_servers(stack, bench)
        results = measure(bench, {"add": dhtd, "compare": dhtd, "etcd": etcd}, bench.accounts)
    table = Table("transfers", "over HTTP")
    for figure, unit in enumerate(UNITS):
        for way, label in LABELS.items():
            table.add(f"{unit}, {label}", "etcd",
                      *([turn[figure] for turn in results[side]] for side in (way, "etcd")))
    yield table


def tables_transact(bench: Any) -> Iterator[PlainTable]:
    """Transfers by dht::transact on a dht::Client, among many and few accounts, beside etcd's Txn."""
    table = PlainTable("transact", ("accounts", "client"), (*UNITS, "attempts", "rate / etcd's (quartiles)"))
    with ExitStack() as stack:
        dhtd, etcd = start_servers(stack, bench)
        for accounts in (bench.accounts, FEW_ACCOUNTS):
            results = measure(bench, {"transact": dhtd, "etcd": etcd}, accounts)
            *_, ratio = turns.cells(*([turn.rate for turn in side] for side in results.values()))
            for way, client, last in (("transact", "`dht::transact`", ratio), ("etcd", "etcd's `Txn`", "")):
                medians = [statistics.median(column) for column in zip(*results[way], strict=True)]
                table.add_row(f"{accounts:,}", client, *map(turns.figure, medians), last)
    yield table
