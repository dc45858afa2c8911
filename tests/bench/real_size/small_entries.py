"""Millions of entries of 16 bytes on one node. Its filters and indexes are then far larger than with large values."""
import contextlib
import random
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path

from access import Access
from harness import free_port, require, resp
from harness.nodes import Node, Servers
from report import Verdict, note
from table import pipeline

CACHES = ("256M", "8M", "0")
# With no cache, a read takes a block of the filter for each level, one of the index, and the entry's block.
MOST_BYTES_OF_READ = 8 * 4096
READS = 2000
# The keys of one MSET share a tag, which makes the fill faster. Each table file still spans all partitions.
KEYS_OF_COMMAND = 50
TAGS = 4096
STOP_SECONDS = 120


def key(number: int) -> bytes:
    group, index = divmod(number, KEYS_OF_COMMAND)
    return b"{%03x}%07x" % (group % TAGS, group // TAGS * KEYS_OF_COMMAND + index)


def value(number: int) -> bytes:
    return b"%04x" % (number * 40_503 % 65_521)


def fill(node: Node, numbers: range) -> None:
    def command(first: int) -> bytes:
        pairs = (b"$12\r\n%b\r\n$4\r\n%b\r\n" % (key(n), value(n)) for n in range(first, first + KEYS_OF_COMMAND))
        return b"*%d\r\n$4\r\nMSET\r\n%b" % (1 + 2 * KEYS_OF_COMMAND, b"".join(pairs))

    for _, reply in pipeline(Access(), [node.port], numbers[::KEYS_OF_COMMAND], command):
        require(reply == "OK", f"MSET answers {reply!r}")


def bytes_of_read(node: Node, numbers: Sequence[int], expected: Callable[[int], bytes | None]) -> int:
    before = node.read_bytes()
    for number, reply in pipeline(Access(), [node.port], numbers,
                                  lambda number: bytes(resp.encode("GET", key(number)))):
        require(reply == expected(number), f"GET {key(number)!r} answers {reply!r}")
    return int(node.read_bytes() - before) // len(numbers)


@contextlib.contextmanager
def running(servers: Servers, node: Node, cache: str) -> Iterator[None]:
    servers.wait_for("the node is ready", node.start(f"--cache={cache}").is_ready)
    yield
    node.stop(STOP_SECONDS)


def measure_reads(node: Node, entries: int, name: str, verdict: Verdict) -> None:
    chance = random.Random(0)
    bytes_of_read(node, chance.sample(range(entries), READS), value)  # opens the table files
    hit = bytes_of_read(node, chance.sample(range(entries), READS), value)
    miss = bytes_of_read(node, chance.sample(range(2 * entries, 3 * entries), READS), lambda _: None)
    note(f"{name}: a GET reads {hit} bytes, and {miss} for an absent key; "
         f"{node.peak_bytes() >> 20} MiB resident")
    verdict.expect(max(hit, miss) <= MOST_BYTES_OF_READ, f"{name}: a GET reads {max(hit, miss)} bytes")


def run_small_entries(dhtd: Path, millions: Sequence[float], verdict: Verdict) -> None:
    stored = 0
    with Servers(dhtd) as servers:
        node = servers.add_node("small", free_port(), "--lease=4000", on_disk=True)
        for size in millions:
            entries = int(size * 1e6) // KEYS_OF_COMMAND * KEYS_OF_COMMAND
            with running(servers, node, CACHES[0]):
                fill(node, range(stored, entries))
            stored = entries
            for cache in CACHES:
                with running(servers, node, cache):
                    measure_reads(node, entries, f"{size:g} million entries of 16 bytes, --cache={cache}", verdict)
