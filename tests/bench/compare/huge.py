"""Part of the comparison: collections of up to ten million elements, on one node in memory."""
import itertools
import random
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import turns
from bench.isolation.clients import run_light
from harness import require
from harness.resp import Connection
from servers import Server
from sides import KEY, Side, command, is_idle, key_name, measure

COLLECTION = "huge"
ELEMENTS_PER_COMMAND = 1000
MOST_EDITED_ELEMENTS = 1_000_000
# For each command that fills a collection, an edit that always changes an element.
EDITS = {"HSET": ("HINCRBY", COLLECTION, KEY, 1), "ZADD": ("ZINCRBY", COLLECTION, 7919, KEY)}


def fill_commands(name: str, numbers: range) -> Iterator[tuple[object, ...]]:
    """An element has 30 bytes: a name of 16, and a value or score of 14 digits."""
    rng = random.Random(numbers.start)
    for first in numbers[::ELEMENTS_PER_COMMAND]:
        batch = range(first, min(first + ELEMENTS_PER_COMMAND, numbers.stop))
        pairs = [(key_name(number), rng.randrange(10**13, 10**14)) for number in batch]
        yield name, COLLECTION, *itertools.chain.from_iterable(pair if name == "HSET" else pair[::-1] for pair in pairs)


def grow(server: Server, name: str, numbers: range) -> None:
    with Connection(server.port) as connection:
        added = sum(connection.call(*words) for words in fill_commands(name, numbers))
    require(added == len(numbers), f"{name} has added {added} of {len(numbers)} elements")


def random_elements(count: int) -> str:
    numbers = random.Random(count).sample(range(count), min(count, MOST_EDITED_ELEMENTS))
    return "".join(f"-1 {key_name(number)}\n" for number in numbers)


def longest_wait_beside_del(server: Server) -> float:
    """In milliseconds, until the server has freed the collection."""
    def erase() -> None:
        time.sleep(0.1)
        with Connection(server.port) as connection:
            require(connection.call("DEL", COLLECTION) == 1, "DEL has found no collection")
        while not is_idle(server):
            pass

    with ThreadPoolExecutor(1) as pool:
        erased = pool.submit(erase)
        waits = run_light(server.ports, erased.done)
        erased.result()
    require(not waits.errors, f"the light client got errors: {waits.errors[:3]}")
    return float(waits.quantile_ms(1))


def part_huge(bench: Any) -> None:
    """Edits of random elements as a collection grows, its memory, and a light client's wait beside its DEL."""
    other = bench.programs.redis_name
    for name, edit in EDITS.items():
        with bench.programs.nodes(1) as node, bench.programs.redis() as redis:
            servers = {"dhtd": node, other: redis}
            empty_bytes = {side: server.resident_bytes() for side, server in servers.items()}
            for before, size in itertools.pairwise((0, *bench.huge_sizes)):
                for server in servers.values():
                    grow(server, name, range(before, size))
                added_bytes = {side: server.resident_bytes() - empty_bytes[side] for side, server in servers.items()}
                names = random_elements(size)
                sides = {side: Side(server, names, command(*edit)) for side, server in servers.items()}
                costs, _ = measure(bench, sides)
                ours, theirs, ratio = turns.cells(*costs.values())
                print(f"{f'{edit[0]}, {size:,} elements':44} {ours:>9} us CPU    {other:22} {theirs:>9}  ratio {ratio}")
            for side, server in servers.items():
                bench.figure(f"memory of an element by {name}, {side}", added_bytes[side] / size, "bytes")
                bench.figure(f"longest wait beside DEL, {side}", longest_wait_beside_del(server), "ms")
