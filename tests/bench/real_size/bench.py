"""Measures a step, and checks what must hold in every step: right values, no failed request, bounded memory."""
import collections
import contextlib
import dataclasses
import time
from collections.abc import Callable, Iterator

from cluster import FIRST_NODES, Cluster
from harness.nodes import Node, Servers
from load import CONNECTION_ERROR, WRONG_VALUE, Load, Request, p99
from report import Figures, Verdict, note, print_figures
from settings import MB, Settings
from table import Table


class Meter:
    """The increase of a counter, less the `rate` a second that the load and the heartbeats cause anyway."""

    def __init__(self, counter: Callable[[], int], rate: float) -> None:
        self._counter = counter
        self._rate = rate
        self._first = counter()
        self._begin = time.monotonic()

    def read(self) -> float:
        return max(0.0, self._counter() - self._first - self._rate * (time.monotonic() - self._begin))


@dataclasses.dataclass
class Step:
    begin: float
    # When the cluster had settled, if the step goes on after that. Bytes count until the step's end.
    end: float | None = None
    killed: Node | None = None


@dataclasses.dataclass
class Bench:
    settings: Settings
    table: Table
    servers: Servers
    cluster: Cluster
    load: Load
    verdict: Verdict
    figures: dict[str, Figures] = dataclasses.field(default_factory=dict)
    # Bytes a second of the whole cluster under the load alone.
    usual_sent: float = 0
    usual_written: float = 0

    @property
    def share_bytes(self) -> float:
        """The keys and values of one serving node."""
        return self.table.keys.bytes * self.settings.copies / len(self.cluster.serving)

    def sent_meter(self) -> Meter:
        return Meter(self.cluster.sent_bytes, self.usual_sent)

    def written_meter(self, node: Node) -> Meter:
        return Meter(node.written_bytes, self.usual_written / FIRST_NODES)

    @contextlib.contextmanager
    def measure(self, name: str) -> Iterator[Step]:
        self.check_requests(f"before {name}")
        sent, written = self.sent_meter(), Meter(self.cluster.written_bytes, self.usual_written)
        step = Step(time.monotonic())
        yield step
        seconds = (step.end or time.monotonic()) - step.begin
        sent_bytes, written_bytes = sent.read(), written.read()
        requests, failed = self.check_requests(name, step.killed)
        wrong = self.table.wrong_keys(self.cluster.ports)
        self.verdict.expect(not wrong, f"{name}: {len(wrong)} values of the sample are wrong, first {wrong[:3]}")
        self.servers.check()
        memory = self.cluster.take_peak_memory()
        self.verdict.expect(self.settings.is_brief or memory <= self.settings.most_resident_bytes,
                            f"{name}: a node has {memory >> 20} MiB resident, more than its budgets")
        longest = max((request.seconds for request in requests), default=0.0)
        longest_call = max((request.call_seconds for request in requests), default=0.0)
        self.figures[name] = Figures(seconds, sent_bytes, written_bytes, memory, p99(requests), longest, longest_call,
                                     failed, self.cluster.take_lapsed_leases())
        print_figures(name, self.figures[name])

    def measure_usual(self, name: str) -> None:
        """Measures the load alone. Later steps report their bytes without these rates."""
        self.usual_sent = self.usual_written = 0
        with self.measure(name):
            end = time.monotonic() + (2 if self.settings.is_brief else 8)
            self.servers.wait_for("the sample is complete", lambda: time.monotonic() >= end, pause=0.2)
        figures = self.figures[name]
        self.usual_sent = figures.sent_bytes / figures.seconds
        self.usual_written = figures.written_bytes / figures.seconds
        note(f"subtracted from later steps: {self.usual_sent / MB:.2f} MB/s sent, "
             f"{self.usual_written / MB:.2f} MB/s written")

    def check_requests(self, name: str, killed: Node | None = None) -> tuple[list[Request], int]:
        """Returns the load's requests since the last call, and the number of all failed requests."""
        requests = self.load.take_requests()
        failed = [request for request in requests if request.failure]
        wrong = [request.key for request in failed if request.failure == WRONG_VALUE]
        self.verdict.expect(not wrong, f"{name}: the load has read {len(wrong)} wrong values, first {wrong[:3]}")
        unexpected = self.table.errors + collections.Counter(
            request.failure for request in failed
            if request.failure != WRONG_VALUE and not (killed and self._follows_from_kill(request, killed)))
        self.verdict.expect(not unexpected, f"{name}: requests have failed: {dict(unexpected)}")
        count = len(failed) + self.table.errors.total()
        self.table.errors.clear()
        return requests, count

    def _follows_from_kill(self, request: Request, killed: Node) -> bool:
        if request.failure == CONNECTION_ERROR:
            return bool(request.port == killed.port)
        # With the long lease of --brief, a failover takes longer than a request waits.
        return request.failure == "OUTCOMEUNKNOWN" or (self.settings.is_brief and request.failure == "TRYAGAIN")
