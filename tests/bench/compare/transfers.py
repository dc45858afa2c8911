"""The page's tables for transactions: the production cluster and etcd move money between accounts. See banks.h."""
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any

import turns
from page import Table
from production import Contender
from servers import Failed

LABELS = {"add": "transfers between random accounts", "compare": "the same, by reads and conditional writes"}


class Transfers:
    def __init__(self, stack: ExitStack, server: Contender, way: str, accounts: int) -> None:
        self.server, self.way = server, way
        self.process = stack.enter_context(subprocess.Popen(
            [server.programs.transfer_load, *server.load_options, f"way={way}", f"prefix={way}:",
             f"accounts={accounts}"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        stack.callback(self.process.kill)
        self.turn(0)

    def turn(self, seconds: float) -> tuple[float, float, float]:
        """Returns the CPU time of a transfer in us, the rate, and the p99 in ms."""
        assert self.process.stdin and self.process.stdout
        before = self.server.cpu_seconds()
        self.process.stdin.write(b"%f\n" % seconds)
        if not (line := self.process.stdout.readline()):
            raise Failed(f"the load has failed with way={self.way}")
        transfers, elapsed, p99_ms = map(float, line.split())
        return (self.server.settled_cpu_seconds() - before) * 1e6 / transfers, transfers / elapsed, p99_ms

    def check_balances(self) -> None:
        self.process.communicate()
        if self.process.returncode != 0:
            raise Failed(f"the check of the balances has failed with way={self.way}")


def tables_transfers(bench: Any) -> Iterator[Table]:
    """Transfers between random accounts in the cluster of make-cluster, beside etcd's Txn."""
    with ExitStack() as stack:
        dhtd = stack.enter_context(Contender(bench.programs))
        dhtd.run_dhtd()
        etcd = stack.enter_context(Contender(bench.programs))
        etcd.run_etcd()
        loads = {way: Transfers(stack, server, way, bench.accounts)
                 for way, server in (("add", dhtd), ("compare", dhtd), ("etcd", etcd))}
        results = turns.alternate({way: partial(load.turn, bench.zipf_seconds) for way, load in loads.items()},
                                  bench.pairs)
        for load in loads.values():
            load.check_balances()
    tables = Table("transfers"), Table("transfers-rates", "transfers per second"), Table("transfers-p99", "p99 in ms")
    for figure, table in enumerate(tables):
        for way, label in LABELS.items():
            table.add(label, "etcd", *([turn[figure] for turn in results[side]] for side in (way, "etcd")))
    yield from tables
