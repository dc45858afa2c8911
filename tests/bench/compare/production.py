"""The cluster of `dhtd make-cluster`, beside etcd and Valkey. Each has three processes, TLS and synced writes."""
import contextlib
import os
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from functools import partial
from typing import Any, NamedTuple

import turns
from harness import HOST, free_ports
from harness.clients import request
from harness.site import Site
from page import Table
from servers import Failed, Server


class Contender(Server):
    def __init__(self, programs: Any) -> None:
        super().__init__(os.path.abspath(programs.dhtd), parent=os.path.abspath(programs.build))
        self.programs = programs
        self.site = Site(self)  # the other servers use its credentials, too
        self.load_options: list[str] = []

    def take_load(self, protocol: str, ports: list[int]) -> None:
        self.load_options = [f"protocol={protocol}", "ports=" + ",".join(map(str, ports)), f"token={self.site.token}"]

    def run_dhtd(self, *options: str) -> None:
        # The connections are idle during the turns of the other servers.
        nodes = self.site.add_nodes("--threads=1", "--idle-timeout=1h", *options)
        self.wait_until_safe([node.start() for node in nodes])
        self.take_load("http", self.site.ports)

    def run_valkey(self) -> None:
        site = self.site
        for port in site.ports:
            (folder := self.directory / str(port)).mkdir()
            self.run(self.programs.redis_server, "--bind", HOST, "--port", 0, "--tls-port", port, "--dir", folder,
                     "--tls-cert-file", site.certificate, "--tls-key-file", site.key, "--tls-ca-cert-file",
                     site.authority, "--tls-auth-clients", "no", "--tls-replication", "yes", "--requirepass",
                     site.token, "--masterauth", site.token, "--save", "", "--appendonly", "yes", "--appendfsync",
                     "always", "--repl-diskless-sync-delay", 0,
                     *(("--replicaof", HOST, self.port) if self.all else ()), port=port)
        self.take_load("redis", site.ports[:1])

    def run_etcd(self) -> None:
        site = self.site
        peers = {f"etcd-{port}": f"https://{HOST}:{port}" for port in free_ports(3)}
        for port, (name, peer) in zip(site.ports, peers.items(), strict=True):
            url = f"https://{HOST}:{port}"
            self.launch(name, ["etcd", "--name", name, "--data-dir", self.directory / name, "--logger=zap",
                               "--log-level=error", "--listen-client-urls", url, "--advertise-client-urls", url,
                               "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--peer-auto-tls",
                               "--initial-cluster", ",".join(map("=".join, peers.items())), "--election-timeout=3000",
                               "--cert-file", site.certificate, "--key-file", site.key,
                               "--auto-compaction-retention=10s", "--quota-backend-bytes=8000000000"], port)
        self.wait_for("etcd is healthy", lambda: all(
            b"true" in request("GET", "/health", port=port, tls=site.tls, excused=OSError).body for port in site.ports))
        self.take_load("grpc", site.ports)

    def settled_cpu_seconds(self) -> float:
        """Waits for the compactions that a turn has caused."""
        while True:
            before = self.cpu_seconds()
            time.sleep(0.1)
            if (now := self.cpu_seconds()) - before < 0.01:
                return float(now)

    def evict_table_files(self) -> None:
        for path in self.directory.glob("*/*.sst"):
            with contextlib.suppress(FileNotFoundError), path.open("rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Turn(NamedTuple):
    requests: float
    seconds: float
    p99_ms: float


class ZipfLoad:
    """A process of zipf_load.cc, which describes the options and the turns."""

    def __init__(self, stack: ExitStack, programs: Any, *options: str) -> None:
        self.protocol = next(option for option in options if option.startswith("protocol="))
        self.process = stack.enter_context(subprocess.Popen(
            [programs.zipf_load, *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0))
        stack.callback(self.process.kill)

    def start_turn(self, seconds: float, read_share: float = 0) -> None:
        assert self.process.stdin
        self.process.stdin.write(b"%f %f\n" % (seconds, read_share))

    def finish_turn(self) -> Turn:
        assert self.process.stdout
        if not (line := self.process.stdout.readline()):
            raise Failed(f"the load has failed with {self.protocol}")
        return Turn(*map(float, line.split()))

    def turn(self, seconds: float, read_share: float = 0) -> Turn:
        self.start_turn(seconds, read_share)
        return self.finish_turn()


class Load:
    def __init__(self, stack: ExitStack, server: Contender, is_cold: bool, *options: str) -> None:
        self.server, self.is_cold = server, is_cold
        self.load = ZipfLoad(stack, server.programs, *server.load_options, *options)
        self.turn(0, 0)

    def turn(self, seconds: float, read_share: float) -> tuple[float, float, float]:
        """Returns the CPU time of a request in us, the rate, and the p99 in ms."""
        before = self.server.cpu_seconds()
        self.load.start_turn(seconds, read_share)
        end = time.monotonic() + seconds
        while self.is_cold and time.monotonic() < end:
            self.server.evict_table_files()
            time.sleep(0.1)
        requests, elapsed, p99_ms = self.load.finish_turn()
        return (self.server.settled_cpu_seconds() - before) * 1e6 / requests, requests / elapsed, p99_ms


def measure(bench: Any, value_bytes: int, keys: int,
            read_percents: tuple[int, ...]) -> Iterator[tuple[int, dict[str, list[tuple[float, float, float]]]]]:
    """Yields the percentage of reads, and each side's turns."""
    starts: dict[str, Callable[[Contender], None]] = {
        "cached": Contender.run_dhtd, "etcd": Contender.run_etcd, bench.programs.redis_name: Contender.run_valkey}
    is_large = value_bytes > 1000  # small values would stay in the write buffer
    if is_large:
        starts["uncached"] = lambda server: server.run_dhtd("--cache=8M")
    with ExitStack() as stack:
        loads = {}
        for name, start in starts.items():
            start(server := stack.enter_context(Contender(bench.programs)))
            loads[name] = Load(stack, server, name == "uncached", f"keys={keys}", f"value_bytes={value_bytes}")
        for reads in read_percents:
            seconds = bench.zipf_seconds * (8 if is_large and reads == 50 else 1)
            sides = {name: partial(load.turn, seconds, reads / 100) for name, load in loads.items()}
            yield reads, turns.alternate(sides, bench.pairs)


def tables_production(bench: Any) -> Iterator[Table]:
    """The cluster of make-cluster with zipfian keys, beside etcd over gRPC and Valkey with synced replicas."""
    tables = Table("production"), Table("production-rates", "requests per second"), Table("production-p99", "p99 in ms")
    for value_bytes, keys, read_percents in ((100, bench.zipf_keys, (50, 95, 100)), (100, 1, (100,)),
                                             (4000, bench.zipf_keys, (50, 95))):
        for reads, results in measure(bench, value_bytes, keys, read_percents):
            theirs = {name: results.pop(name) for name in ("etcd", bench.programs.redis_name)}
            for figure, table in enumerate(tables):
                for state, our_turns in results.items():
                    for name, their_turns in theirs.items():
                        table.add(f"{value_bytes:,} B, {reads} % reads, {'one hot key' if keys == 1 else state}", name,
                                  [turn[figure] for turn in our_turns], [turn[figure] for turn in their_turns])
    yield from tables
