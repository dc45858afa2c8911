"""Fills, overwrites and verifies the table with pipelined Redis commands."""
import collections
import contextlib
import itertools
import random
from collections.abc import Callable, Iterator, Sequence

import entries
from access import Access
from harness import require, resp

# Many writes in flight share each sync, so the fill needs no --sync none.
CONNECTIONS_PER_NODE = 2
BATCH_COMMANDS = 128
TIMEOUT_SECONDS = 90
ATTEMPTS = 10
SAMPLE_KEYS = 1000


def pipeline(access: Access, ports: Sequence[int], numbers: Sequence[int],
             command: Callable[[int], bytes]) -> Iterator[tuple[int, object]]:
    """Yields each number with the reply to its command. Every connection always has one batch in flight."""
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(access.connect(port, TIMEOUT_SECONDS))
                 for port in [*ports] * CONNECTIONS_PER_NODE]
        in_flight: collections.deque[tuple[Sequence[int], resp.Connection]] = collections.deque()

        def oldest_replies() -> list[tuple[int, object]]:
            batch, replies = in_flight.popleft()
            return [(number, replies.read()) for number in batch]

        for first, link in zip(range(0, len(numbers), BATCH_COMMANDS), itertools.cycle(links), strict=False):
            if len(in_flight) == len(links):
                yield from oldest_replies()
            batch = numbers[first:first + BATCH_COMMANDS]
            link.send(b"".join(map(command, batch)))
            in_flight.append((batch, link))
        while in_flight:
            yield from oldest_replies()


class Table:
    """Knows the value of every key, except for the keys that the load writes."""

    def __init__(self, keys: entries.Keys, access: Access) -> None:
        self.access = access
        self.keys = keys
        # The codes of the errors that were answered. The owner clears the counter.
        self.errors: collections.Counter[str] = collections.Counter()
        self._generations: dict[int, int] = {}
        self._random = random.Random(0)

    def expected(self, number: int) -> bytes:
        return entries.value(number, self._generations.get(number, 0), self.keys.value_bytes(number))

    def fill(self, ports: Sequence[int]) -> None:
        self._write(ports, self.keys.all)

    def overwrite(self, ports: Sequence[int], size_bytes: int) -> None:
        """Overwrites random keys, each at most once."""
        numbers = self._random.sample(self.keys.overwritable, size_bytes // entries.ENTRY_BYTES)
        for number in numbers:
            self._generations[number] = self._generations.get(number, 0) + 1
        self._write(ports, numbers)

    def wrong_keys(self, ports: Sequence[int]) -> list[bytes]:
        """Reads a sample of the constant keys and a sample of the overwritten keys."""
        numbers = [number for keys in (self.keys.constant, list(self._generations))
                   for number in self._random.sample(keys, min(len(keys), SAMPLE_KEYS))]
        return [entries.key(number) for number, reply in self._replies(ports, numbers, entries.get_command)
                if reply != self.expected(number)]

    def _write(self, ports: Sequence[int], numbers: Sequence[int]) -> None:
        replies = self._replies(ports, numbers, lambda number: entries.set_command(number, self.expected(number)))
        require(all(reply == "OK" for _, reply in replies), "SET did not answer OK")

    def _replies(self, ports: Sequence[int], numbers: Sequence[int],
                 command: Callable[[int], bytes]) -> Iterator[tuple[int, object]]:
        """Counts and repeats failed commands, so that the table's contents stay known."""
        for _ in range(ATTEMPTS):
            failed = []
            for number, reply in pipeline(self.access, ports, numbers, command):
                if reply != "OK" and (code := resp.error_code(reply)):
                    self.errors[code] += 1
                    failed.append(number)
                else:
                    yield number, reply
            if not failed:
                return
            numbers = failed
        require(False, f"{len(numbers)} commands failed {ATTEMPTS} times: {dict(self.errors)}")
