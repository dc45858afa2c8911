"""The load of one row. In a round, all connections send a pipeline, and then the nodes run until all have responses."""
import itertools
import random
import re
import socket
from collections.abc import Mapping, Sequence
from contextlib import ExitStack

from features import NUMBER
from harness import require
from harness.clients import Client
from lockstep import Lockstep
from rows import KEYS, Row

REFUSAL = re.compile(rb"HTTP/1.1 [345]|^\$?-", re.MULTILINE)


class Rounds:
    def __init__(self, stack: ExitStack, cluster: Lockstep, row: Row) -> None:
        self._cluster = cluster
        self._row = row
        self._random = random.Random(str(row))
        ports = itertools.islice(itertools.cycle(cluster.ports), row.connections + len(cluster.ports) - 1)
        self._sockets = [stack.enter_context(Client(port)).socket for port in ports]
        self._serials = {client: itertools.count() for client in self._sockets}

    def prepare(self) -> None:
        for command in self._row.preparation():
            self._exchange({self._sockets[0]: command}, re.compile(NUMBER))

    def run(self, rounds: int) -> None:
        """Sends each random key to each node once, so the share of forwarded requests does not depend on the map."""
        nodes = len(self._cluster.ports)
        assert rounds % nodes == 0
        for _ in range(rounds // nodes):
            # The requests of a round share no key, so no transaction waits for another.
            keys = self._random.sample(self._row.keys, self._row.connections * self._row.depth)
            for first in range(nodes):
                self.send(keys, first)

    def send(self, keys: Sequence[int], first_connection: int = 0) -> None:
        row = self._row
        pipelines = {client: b"".join(row.request(key, next(self._serials[client]), self._random)
                                      for key in keys[number::row.connections])
                     for number, client in enumerate(self._sockets[first_connection:][:row.connections])}
        self._exchange(pipelines, row.responses())

    def _exchange(self, pipelines: Mapping[socket.socket, bytes], expected: re.Pattern[bytes]) -> None:
        for client, pipeline in pipelines.items():
            client.sendall(pipeline)
        received = dict.fromkeys(pipelines, b"")
        while received:
            for client in self._cluster.run(list(received)):
                piece = client.recv(1 << 16)
                received[client] += piece
                if expected.fullmatch(received[client]):
                    del received[client]
                else:
                    require(piece and not REFUSAL.search(received[client]),
                            f"{self._row}: wrong response or closed connection: {received[client][-400:]!r}")


def fill(cluster: Lockstep) -> None:
    depth = 250
    with ExitStack() as stack:
        rounds = Rounds(stack, cluster, Row("fill", "redis", "set", 1, depth))
        for first in range(0, KEYS, depth):
            rounds.send(range(first, first + depth))
