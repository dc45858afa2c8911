"""The clients of the part "breadth". Unlike turn_load.cc they have TLS, and send other words in each request."""
import itertools
import random
import re
from collections.abc import Callable, Iterable, Sequence
from contextlib import ExitStack
from typing import Any

from harness import require
from harness.clients import Answer, HttpClient
from harness.resp import Connection, Error, encode

# A multiple of three, so that each node of a cluster has as many.
KEYS = tuple(f"key/{number}" for number in range(12))
COMMANDS_PER_PIPELINE = 200
Command = Sequence[object]


class Connections:
    """One connection for each of KEYS, spread over `ports`. `access` has their token and TLS context.

    Each write waits for `replicas` by a WAIT. dhtd needs none.
    """

    def __init__(self, stack: ExitStack, ports: Sequence[int], has_http: bool, replicas: int = 0,
                 **access: Any) -> None:
        spread = list(itertools.islice(itertools.cycle(ports), len(KEYS)))
        self.has_http = has_http
        self.random = random.Random(0)
        self._redis = [stack.enter_context(Connection(port, **access)) for port in spread]
        self._http = [stack.enter_context(HttpClient(port, **access)) for port in spread if has_http]
        self._after_writes = [("WAIT", replicas, 0)] if replicas else []
        self._port_count = len(ports)
        self._rounds = itertools.count()
        for client in self._http:
            body_of(client.request("GET", "/dht/peers"))  # a node closes a connection that shows no token in time

    def call(self, *command: object) -> Any:
        return checked(self.random.choice(self._redis).call(*command))

    def get(self, path: str) -> bytes:
        return body_of(self.random.choice(self._http).request("GET", path))

    def write_all(self, commands: Iterable[Command]) -> None:
        remaining = iter(commands)
        while pipeline := list(itertools.islice(remaining, COMMANDS_PER_PIPELINE)):
            for reply in self._redis[0].pipeline([*pipeline, *self._after_writes]):
                checked(reply)

    def redis_round(self, make: Callable[[str], Sequence[Command]], writes: bool) -> list[Any]:
        """Sends the commands `make(key)` for each key, and then reads the replies. Returns the first for each key."""
        pipelines = [[*make(key), *(self._after_writes if writes else [])] for key in self._rotated_keys()]
        encoded = [b"".join(encode(*command) for command in pipeline) for pipeline in pipelines]
        for connection, data in zip(self._redis, encoded, strict=True):
            connection.send(data)
        replies = [[checked(connection.read()) for _ in pipeline]
                   for connection, pipeline in zip(self._redis, pipelines, strict=True)]
        return [first for first, *_ in replies]

    def http_round(self, make: Callable[[str], tuple[str, str, str]]) -> list[bytes]:
        """The same for a method, a path and a body. Returns the bodies of the responses."""
        encoded = [self._http[0].encode(*make(key)) for key in self._rotated_keys()]
        for client, data in zip(self._http, encoded, strict=True):
            client.send(data)
        return [body_of(client.read()) for client in self._http]

    def expired_keys(self) -> int:
        """Unlike a read, INFO erases no expired entry."""
        return sum(int(re.findall(rb"expired_keys:(\d+)", connection.call("INFO", "stats"))[0])
                   for connection in self._redis[:self._port_count])

    def _rotated_keys(self) -> Sequence[str]:
        """Each key reaches each node in turn, so the share of forwarded requests does not depend on the map."""
        first = next(self._rounds) % len(KEYS)
        return KEYS[first:] + KEYS[:first]


def checked(reply: Any) -> Any:
    require(reply is not None and not isinstance(reply, Error), f"a command got {reply}")
    return reply


def body_of(answer: Answer) -> bytes:
    require(answer.status == 200 and b'"error":' not in answer.body, f"a request got {answer.body[-300:]!r}")
    return bytes(answer.body)
