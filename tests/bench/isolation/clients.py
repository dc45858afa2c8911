"""The light client, which measures, and the heavy one. Each has a process of its own."""
import asyncio
import contextlib
import dataclasses
import itertools
import socket
import time
from collections.abc import Callable

from bench.isolation.loads import Load
from harness import HOST, require
from harness.resp import Connection, Error, encode, error_code

LIGHT_PAUSE_S = 0.005
END = b"the-pipeline-ends-here"


@dataclasses.dataclass
class Waits:
    seconds: list[float]
    errors: list[str]

    def quantile_ms(self, share: float) -> float:
        return 1000 * sorted(self.seconds)[min(len(self.seconds) - 1, int(share * len(self.seconds)))]


def prepare(port: int, load: Load) -> None:
    with Connection(port) as connection:
        connection.socket.sendall(load.preparation + encode("PING"))
        while (reply := connection.read()) != "PONG":
            require(error_code(reply) is None, f"the preparation got {reply}")


def run_light(ports: list[int], is_over: Callable[[], bool]) -> Waits:
    """Writes and reads small keys of all partitions, at each server in turn."""
    waits = Waits([], [])
    with contextlib.ExitStack() as stack:
        connections = [stack.enter_context(Connection(port)) for port in ports]
        for number, connection in enumerate(itertools.cycle(connections)):
            for command, expected in ((("SET", f"light{number}", number), "OK"),
                                      (("GET", f"light{number}"), b"%d" % number)):
                begin = time.monotonic()
                reply = connection.call(*command)
                waits.seconds.append(time.monotonic() - begin)
                if reply != expected:
                    waits.errors.append(reply.text if isinstance(reply, Error) else f"{command} got {reply!r}")
            if is_over():
                break
            time.sleep(LIGHT_PAUSE_S)
    return waits


async def repeat(port: int, pipeline: bytes, done: list[int]) -> None:
    reader, writer = await asyncio.open_connection(HOST, port, limit=1 << 20)
    with contextlib.closing(writer):
        while True:
            writer.write(pipeline + encode("ECHO", END))
            tail = b""
            while not tail.endswith(END + b"\r\n"):
                received = await reader.read(1 << 20)
                if not received:
                    raise ConnectionError("the server has closed a connection of the heavy client")
                require(b"-ERR" not in received, "the heavy client is over a limit, so its load shows nothing")
                tail = tail[-len(END) - 2:] + received[-len(END) - 2:]
            done[0] += 1


async def repeat_all(port: int, pipelines: list[bytes], seconds: float) -> int:
    done = [0]
    with contextlib.suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await asyncio.gather(asyncio.sleep(seconds), *(repeat(port, pipeline, done) for pipeline in pipelines))
    return done[0]


def run_heavy(port: int, load: Load, seconds: float) -> int:
    """Returns the number of pipelines that were answered."""
    with contextlib.ExitStack() as stack:
        for commands in load.silent:
            stack.enter_context(socket.create_connection((HOST, port))).sendall(commands)
        answered = asyncio.run(repeat_all(port, load.pipelines, seconds))
    return answered
