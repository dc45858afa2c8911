"""The page's table for the blocking calls of dht::Node and dht::Client. table_calls.cc makes the calls."""
import statistics
import subprocess
from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any

from page import PlainTable
from servers import Failed, Server
from sides import cpu_us_since
from turns import figure


class Caller:
    def __init__(self, stack: ExitStack, bench: Any, mode: str, port: int) -> None:
        self.mode = mode
        self.process = stack.enter_context(subprocess.Popen(
            [bench.programs.client_load, mode, str(bench.called_elements), str(bench.zipf_keys), str(port)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1))
        stack.callback(self.process.kill)
        self.labels = self.read_fields("\t")

    def read_fields(self, separator: str) -> list[str]:
        assert self.process.stdout
        if not (line := self.process.stdout.readline()):
            raise Failed(f"the load has failed in the mode {self.mode}")
        return str(line).strip().split(separator)

    def turn(self, row: int, seconds: float, servers: Server) -> tuple[float, float]:
        """Returns the CPU time of a call in us: in the calling process, and in the servers."""
        before = servers.cpu_seconds()
        print(row, seconds, file=self.process.stdin)
        calls, cpu_us = map(float, self.read_fields(" "))
        return cpu_us / calls, cpu_us_since(servers, before) / calls


def tables_interfaces(bench: Any) -> Iterator[PlainTable]:
    """Blocking calls of one embedded node, and of a dht::Client of three nodes. All nodes are in memory."""
    table = PlainTable("interfaces", ["CPU time in us"], ["`Node`", "`Client`", "the client's servers", "turns"])
    with bench.programs.nodes(3) as nodes, ExitStack() as stack:
        callers = Caller(stack, bench, "embedded", 0), Caller(stack, bench, "remote", nodes.port)
        for row, label in enumerate(callers[0].labels):
            sides = {caller.mode: partial(caller.turn, row, bench.turn_seconds, nodes) for caller in callers}
            embedded, remote = bench.alternate(sides, seconds=1.5).values()
            columns = [in_process for in_process, _ in embedded], *zip(*remote, strict=True)
            table.add_row(label, *(figure(statistics.median(column)) for column in columns), len(remote))
    yield table
