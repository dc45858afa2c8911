"""What the processes of a server use for some work: CPU time, bytes between them, and bytes written to the disk."""
import statistics
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

from bench.real_size.traffic import PeerTraffic
from servers import Server, eventually
from sides import is_idle


class Usage(NamedTuple):
    cpu_us: float
    sent_bytes: float
    written_bytes: float


class Meter:
    """Leaves out what the server uses at rest in the same time."""

    def __init__(self, server: Server, sample_seconds: float) -> None:
        self._server = server
        self._traffic = PeerTraffic()
        self.wait_until_idle()
        # The median leaves out the work that follows a start.
        samples = [self._sample_rates(sample_seconds) for _ in range(5)]
        self._rates_at_rest = [statistics.median(rates) for rates in zip(*samples, strict=True)]

    def wait_until_idle(self) -> None:
        eventually(partial(is_idle, self._server), "the end of the server's background work")

    def measure(self, work: Callable[[], float]) -> Usage:
        """`work` returns its number of units. Returns the usage for one unit, with the background work that follows."""
        began = time.monotonic()
        before = self._read()
        units = work()
        self.wait_until_idle()
        seconds = time.monotonic() - began
        return Usage(*((last - first - rate * seconds) / units
                       for first, last, rate in zip(before, self._read(), self._rates_at_rest, strict=True)))

    def _sample_rates(self, seconds: float) -> list[float]:
        began = time.monotonic()
        before = self._read()
        time.sleep(seconds)
        elapsed = time.monotonic() - began
        return [(last - first) / elapsed for first, last in zip(before, self._read(), strict=True)]

    def _read(self) -> Usage:
        server = self._server
        return Usage(server.cpu_seconds() * 1e6, self._traffic.sample(server.all), server.written_bytes())
