"""A side of a comparison is a server and its requests. turn_load.cc sends them."""
import contextlib
import dataclasses
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any

from harness.resp import encode
from servers import Failed, Server

KEY = "#" * 16
VALUE = "v" * 100
Samples = dict[str, list[float]]


def command(*words: object) -> str:
    return str(encode(*words).decode())


def http(method: str, path: str, body: str = "") -> str:
    length = f"Content-Length: {len(body)}\r\n" if body else ""
    return f"{method} {path} HTTP/1.1\r\nHost: localhost\r\n{length}\r\n{body}"


GET, SET = command("GET", KEY), command("SET", KEY, VALUE)
HTTP_GET, HTTP_PUT = http("GET", f"/kv/{KEY}"), http("PUT", f"/kv/{KEY}", VALUE)


def key_name(number: int) -> str:
    return f"key:{number:012}"


@cache
def at_any_port(count: int) -> str:
    return "".join(f"-1 {key_name(number)}\n" for number in range(count))


@dataclasses.dataclass(frozen=True)
class Side:
    """turn_load.cc describes the fields. `keys` is the text of its file. The default ports are all of the server."""
    server: Server
    keys: str
    request: str
    tenth: str = ""
    trailer: str = ""
    ports: Sequence[int] = ()


@contextlib.contextmanager
def connected(bench: Any, side: Side, connections: int, depth: int) -> Iterator[Callable[[float], tuple[float, float]]]:
    """Yields a function that takes a turn of some seconds, and returns a request's CPU time in us, and the rate."""
    def turn(seconds: float) -> tuple[float, float]:
        before = side.server.cpu_seconds()
        assert load.stdin and load.stdout
        load.stdin.write(b"%f\n" % seconds)
        if not (line := load.stdout.readline()):
            raise Failed(f"the load has failed with the request {side.request[:60]!r}")
        requests, elapsed = map(float, line.split())
        return cpu_us_since(side.server, before) / requests, requests / elapsed

    with tempfile.NamedTemporaryFile("w") as keys:
        print(side.keys, file=keys, flush=True)
        with subprocess.Popen(
                [bench.programs.turn_load, "ports=" + ",".join(map(str, side.ports or side.server.ports)),
                 f"keys={keys.name}", f"request={side.request}", f"tenth={side.tenth or side.request}",
                 f"trailer={side.trailer}", f"connections={connections}", f"depth={depth}"],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0) as load:
            try:
                yield turn
            finally:
                load.kill()


def cpu_us_since(server: Server, before: float) -> float:
    time.sleep(0.004)  # replicas catch up, and the kernel adds the time of the threads that go to sleep
    return float(server.cpu_seconds() - before) * 1e6


def is_idle(server: Server) -> bool:
    before = server.cpu_seconds()
    time.sleep(0.02)
    return bool(server.cpu_seconds() - before < 0.002)


def fill(bench: Any, side: Side, depth: int = 16) -> None:
    with connected(bench, side, 48, depth) as turn:
        turn(0)


def measure(bench: Any, sides: Mapping[str, Side], connections: int = 64, depth: int = 1) -> tuple[Samples, Samples]:
    """Returns the CPU times and the rates of each side's turns."""
    with contextlib.ExitStack() as stack:
        turns = {name: partial(stack.enter_context(connected(bench, side, connections, depth)), bench.turn_seconds)
                 for name, side in sides.items()}
        results = bench.alternate(turns)
    return ({name: [cpu for cpu, _ in pairs] for name, pairs in results.items()},
            {name: [rate for _, rate in pairs] for name, pairs in results.items()})


def labelled(what: str, depth: int, connections: int = 64) -> str:
    return what + (", one connection" if connections == 1 else "") + (f", pipelines of {depth}" if depth > 1 else "")
