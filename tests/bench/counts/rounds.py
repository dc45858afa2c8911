"""The load of one row. In a round, all connections send a pipeline, and then the nodes run until all have responses."""
import itertools
import random
import re
from collections.abc import Sequence
from contextlib import ExitStack

from harness import require
from harness.clients import Client
from lockstep import Lockstep
from rows import Row

KEYS = 10_000
REFUSAL = re.compile(rb"HTTP/1.1 [345]|^\$?-", re.MULTILINE)


class Rounds:
    def __init__(self, stack: ExitStack, cluster: Lockstep, row: Row) -> None:
        self._cluster = cluster
        self._row = row
        self._random = random.Random(str(row))
        ports = itertools.islice(itertools.cycle(cluster.ports), row.connections + len(cluster.ports) - 1)
        self._sockets = [stack.enter_context(Client(port)).socket for port in ports]
        self._serials = {client: itertools.count() for client in self._sockets}

    def run(self, rounds: int) -> None:
        """Sends each random key to each node once, so the share of forwarded requests does not depend on the map."""
        nodes = len(self._cluster.ports)
        assert rounds % nodes == 0
        for _ in range(rounds // nodes):
            # The requests of a round share no key, so no transaction waits for another.
            keys = self._random.sample(range(0, KEYS, self._row.keys_per_request),
                                       self._row.connections * self._row.depth)
            for first in range(nodes):
                self.send(keys, first)

    def send(self, keys: Sequence[int], first_connection: int = 0) -> None:
        row = self._row
        received = dict.fromkeys(self._sockets[first_connection:][:row.connections], b"")
        for number, client in enumerate(received):
            client.sendall(b"".join(row.request(key, next(self._serials[client]))
                                    for key in keys[number::row.connections]))
        expected = row.responses()
        while received:
            for client in self._cluster.run(list(received)):
                piece = client.recv(1 << 16)
                received[client] += piece
                if expected.fullmatch(received[client]):
                    del received[client]
                else:
                    require(piece and not REFUSAL.search(received[client]),
                            f"{row}: wrong response or closed connection: {received[client][-400:]!r}")


def fill(cluster: Lockstep) -> None:
    depth = 250
    with ExitStack() as stack:
        rounds = Rounds(stack, cluster, Row("fill", "redis", "set", 1, depth))
        for first in range(0, KEYS, depth):
            rounds.send(range(first, first + depth))
