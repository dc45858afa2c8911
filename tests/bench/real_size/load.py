"""The light load: half of its requests read filled keys, a quarter write, and a quarter read these writes back.

The load has its own process, so that the filler and the export's reader do not add to its latency.
"""
import contextlib
import dataclasses
import multiprocessing
import multiprocessing.connection
import queue
import random
import signal
import threading
import time
from collections.abc import Sequence

import entries
from access import Access
from harness import require
from harness.resp import Connection, error_code

REQUESTS_PER_SECOND = 200
CLIENTS = 10
TIMEOUT_SECONDS = 60
WRONG_VALUE = "wrong value"
CONNECTION_ERROR = "connection error"
TIMEOUT = "timeout"


@dataclasses.dataclass(frozen=True)
class Request:
    port: int
    key: bytes
    seconds: float
    # Without the wait for the previous request.
    call_seconds: float
    # The code of a Redis error, or one of the constants above.
    failure: str | None


class Client(threading.Thread):
    """Sends each request to a random node. No other client writes this client's keys."""

    def __init__(self, index: int, keys: entries.Keys, access: Access, results: queue.SimpleQueue[Request]) -> None:
        super().__init__(daemon=True)
        self.ports: Sequence[int] = ()
        # Held during a request, so that `close_unused` returns only when a removed node has no request in flight.
        self._lock = threading.Lock()
        self._index = index
        self._access = access
        self._constant = keys.read_by_load
        self._results = results
        self._random = random.Random(index)
        self._connections: dict[int, Connection] = {}
        # The generations that each key may have. A failed write may still take effect later.
        self._possible = {number: {0} for number in keys.OF_LOAD[index::CLIENTS]}
        self._written = keys.OF_LOAD[index]

    def close_unused(self) -> None:
        with self._lock:
            for port in self._connections.keys() - self.ports:
                self._connections.pop(port).close()

    def run(self) -> None:
        due = time.monotonic() + self._index / REQUESTS_PER_SECOND
        turn = self._index
        while True:
            due += CLIENTS / REQUESTS_PER_SECOND
            turn += 1
            # A request that had to wait for the previous request counts this wait. Otherwise p99 would hide stalls.
            begin = due
            if (pause := due - time.monotonic()) > 0:
                time.sleep(pause)
                begin = time.monotonic()
            with self._lock:
                if ports := self.ports:
                    port = self._random.choice(ports)
                    sent = time.monotonic()
                    number, failure = self._request(port, turn)
                    end = time.monotonic()
                    self._results.put(Request(port, entries.key(number), end - begin, end - sent, failure))

    def _request(self, port: int, turn: int) -> tuple[int, str | None]:
        if turn % 4 == 0:
            number = self._written = self._random.choice(list(self._possible))
            failure = self._call(port, ["OK"], "SET", entries.key(number), entries.value(number, turn))
            self._possible[number] = self._possible[number] | {turn} if failure else {turn}
            return number, failure
        number = self._written if turn % 4 == 1 else self._random.choice(self._constant)
        values = [entries.value(number, generation) for generation in self._possible.get(number, {0})]
        return number, self._call(port, values, "GET", entries.key(number))

    def _call(self, port: int, expected: Sequence[object], *command: bytes | str) -> str | None:
        try:
            if port not in self._connections:
                self._connections[port] = self._access.connect(port, TIMEOUT_SECONDS)
            reply = self._connections[port].call(*command)
        except OSError as error:
            if connection := self._connections.pop(port, None):
                connection.close()
            return TIMEOUT if isinstance(error, TimeoutError) else CONNECTION_ERROR
        return None if reply in expected else error_code(reply) or WRONG_VALUE


def serve(pipe: multiprocessing.connection.Connection, keys: entries.Keys, access: Access) -> None:
    """Answers a list of ports with an empty list, and None with the finished requests. Ends with the pipe."""
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    results: queue.SimpleQueue[Request] = queue.SimpleQueue()
    clients = [Client(index, keys, access, results) for index in range(CLIENTS)]
    for client in clients:
        client.start()
    with contextlib.suppress(EOFError, ConnectionError):
        while all(client.is_alive() for client in clients):
            if (ports := pipe.recv()) is None:
                pipe.send([results.get() for _ in range(results.qsize())])
                continue
            for client in clients:
                client.ports = ports
            for client in clients:
                client.close_unused()
            pipe.send([])


class Load:
    """Controls the load's process. The load is idle until `use` names nodes."""

    def __init__(self, keys: entries.Keys, access: Access) -> None:
        context = multiprocessing.get_context("spawn")
        self._pipe, other_end = context.Pipe()
        self._process = context.Process(target=serve, args=(other_end, keys, access), daemon=True)
        self._process.start()
        other_end.close()

    def close(self) -> None:
        self._process.kill()
        self._process.join(TIMEOUT_SECONDS)

    def use(self, ports: Sequence[int]) -> None:
        """Returns when no other node has a request in flight."""
        self._ask(ports)

    def take_requests(self) -> list[Request]:
        """The requests that have finished since the last call."""
        return self._ask(None)

    def _ask(self, ports: Sequence[int] | None) -> list[Request]:
        self._pipe.send(ports)
        require(self._pipe.poll(2 * TIMEOUT_SECONDS), "the load's process does not answer")
        return list(self._pipe.recv())


def p99(requests: Sequence[Request]) -> float:
    seconds = sorted(request.seconds for request in requests)
    return seconds[len(seconds) * 99 // 100] if seconds else 0
