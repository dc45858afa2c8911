"""The rows of the part "breadth": their data and their requests. Values are text, as those of applications are."""
import json
import random
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from typing import Any

from connections import KEYS, Command, Connections
from harness import require
from structures import LIMITER_SCRIPT

SMALL_ELEMENTS = 8
LISTED_KEYS = 20
SCANNED_BYTES = 30_000
STATES = ("new", "paid", "packed", "shipped", "returned")

# Yields the commands that fill an empty table.
Fill = Callable[[], Iterator[Command]]
# Sends some requests, and returns the number of units that a figure is for.
Step = Callable[[Connections], int]


@dataclass(frozen=True)
class Workload:
    label: str
    fill: Fill
    step: Step


def name_of(number: int) -> str:
    return f"customer-{number}"


def short_text(rng: random.Random) -> str:
    return f"{rng.choice(STATES)} on page {rng.randrange(10 ** rng.randrange(3, 12))}"


def record(rng: random.Random) -> str:
    return f'{{"order":{rng.randrange(10**8)},"state":"{rng.choice(STATES)}","items":{rng.randrange(1, 30)}}}\n'


def document(size: int) -> str:
    rng = random.Random(size)
    text = ""
    while len(text) < size:
        text += record(rng)
    return text[:size]


def fill_hashes(fields: int) -> Iterator[Command]:
    rng = random.Random(fields)
    words = [word for number in range(fields) for word in (name_of(number), short_text(rng))]
    return (("HSET", key, *words) for key in KEYS)


def fill_sets(members: int) -> Iterator[Command]:
    return (("SADD", key, *map(name_of, range(members))) for key in KEYS)


def fill_sorted_sets(members: int, name: Callable[[int], str] = name_of) -> Iterator[Command]:
    words = [word for number in range(members) for word in (number, name(number))]
    return (("ZADD", key, *words) for key in KEYS)


def fill_strings(size: int) -> Iterator[Command]:
    text = document(size)
    return (("SET", key, text) for key in KEYS)


def fill_table(keys: int, size: int) -> Iterator[Command]:
    """Each LISTED_KEYS keys share a prefix."""
    text = document(size)
    return (("SET", f"shop/{number // LISTED_KEYS}/{number}", text) for number in range(keys))


def commands(make: Callable[[str, random.Random], Command], writes: bool) -> Step:
    return lambda clients: len(clients.redis_round(lambda key: [make(key, clients.random)], writes))


reads = partial(commands, writes=False)
writes = partial(commands, writes=True)


def on_member(name: str, members: int, key: str, rng: random.Random) -> Command:
    return name, key, name_of(rng.randrange(members))


def hset(fields: int, key: str, rng: random.Random) -> Command:
    return *on_member("HSET", fields, key, rng), short_text(rng)


def zadd(members: int, key: str, rng: random.Random) -> Command:
    return "ZADD", key, rng.randrange(members), name_of(rng.randrange(members))


def mostly_hget(fields: int, key: str, rng: random.Random) -> Command:
    return hset(fields, key, rng) if rng.random() < 0.15 else on_member("HGET", fields, key, rng)


def leaderboard(members: int, _: str, rng: random.Random) -> Command:
    """All connections use one key."""
    key = KEYS[0]
    player = name_of(rng.randrange(members))
    return rng.choice((("ZINCRBY", key, rng.randrange(1, 200), player), ("ZREVRANK", key, player),
                       ("ZREVRANGE", key, 0, 19)))


def new_entries(count: int, prefix: str, rng: random.Random) -> list[tuple[str, str]]:
    return [(f"{prefix}/{number}", record(rng)) for number in range(count)]


def mset(count: int, clients: Connections) -> int:
    def make(key: str) -> list[Command]:
        return [("MSET", *(word for entry in new_entries(count, key, clients.random) for word in entry))]

    return count * len(clients.redis_round(make, writes=True))


def batch(count: int, clients: Connections) -> int:
    def pipeline(key: str) -> list[Command]:
        return [("SET", *entry) for entry in new_entries(count, key, clients.random)]

    def request(key: str) -> tuple[str, str, str]:
        return "POST", "/batch", "".join(json.dumps({"op": "put", "key": name, "value": value}) + "\n"
                                         for name, value in new_entries(count, key, clients.random))

    return count * len(clients.http_round(request) if clients.has_http else clients.redis_round(pipeline, writes=True))


def count_keys(keys: int, clients: Connections) -> int:
    counted = clients.call("DBSIZE")
    require(counted == keys, f"DBSIZE got {counted} instead of {keys}")
    return 1


def list_prefix(keys: int, clients: Connections) -> int:
    prefix = f"shop/{clients.random.randrange(keys // LISTED_KEYS)}/"
    if clients.has_http:
        listed = clients.get(f"/kv?prefix={prefix}").count(b'"key"')
    else:
        listed = len(clients.call("KEYS", prefix + "*"))
    require(listed == LISTED_KEYS, f"a listing has {listed} keys instead of {LISTED_KEYS}")
    return 1


def scan(keys: int, clients: Connections) -> int:
    cursor, found = clients.call("SCAN", 0, "COUNT", 250)
    while cursor != b"0":
        cursor, page = clients.call("SCAN", cursor, "COUNT", 250)
        found += page
    require(len(set(found)) == keys, f"SCAN has found {len(set(found))} of {keys} keys")
    return keys


def zadd_workload(members: int) -> Workload:
    return Workload(f"`ZADD`, {members:,} members", partial(fill_sorted_sets, members), writes(partial(zadd, members)))


def prefix_workload(keys: int) -> Workload:
    return Workload(f"a listing by prefix, {LISTED_KEYS} of {keys:,} keys", partial(fill_table, keys, 70),
                    partial(list_prefix, keys))


def large_workloads(elements: int, size: int) -> list[Workload]:
    strings = partial(fill_strings, size)
    string_steps = {
        "APPEND": writes(lambda key, rng: ("APPEND", key, record(rng))),
        "EXPIRE": writes(lambda key, rng: ("EXPIRE", key, rng.randrange(3600, 7200))),
        "SETBIT": writes(lambda key, rng: ("SETBIT", key, rng.randrange(8 * size), rng.randrange(2))),
        "GETBIT": reads(lambda key, rng: ("GETBIT", key, rng.randrange(8 * size)))}
    return [
        Workload(f"`HSET`, {elements:,} fields", partial(fill_hashes, elements), writes(partial(hset, elements))),
        zadd_workload(elements),
        Workload(f"Lua limiter, {elements:,} members", partial(fill_sorted_sets, elements, str),
                 writes(lambda key, _: ("EVAL", LIMITER_SCRIPT, 1, key, elements))),
        *(Workload(f"`{name}`, {size // 1000} kB", strings, step) for name, step in string_steps.items())]


def small_workloads() -> list[Workload]:
    strings = partial(fill_strings, 70)
    collections: dict[str, Callable[[int], Iterator[Command]]] = {
        "HGET": fill_hashes, "SISMEMBER": fill_sets, "ZSCORE": fill_sorted_sets}
    return [
        Workload("`GET`, 70 B", strings, reads(lambda key, _: ("GET", key))),
        Workload("`EXISTS`, 70 B", strings, reads(lambda key, _: ("EXISTS", key))),
        *(Workload(f"`{name}`, {SMALL_ELEMENTS} elements", partial(fill, SMALL_ELEMENTS),
                   reads(partial(on_member, name, SMALL_ELEMENTS))) for name, fill in collections.items())]


def durable_workloads(bench: Any) -> list[Workload]:
    """Neighbors with the same `fill` share their data."""
    listing = prefix_workload(bench.zipf_keys)
    return [
        *small_workloads(),
        *large_workloads(bench.elements, bench.string_bytes),
        Workload(f"`MSET` of {bench.bulk_keys} keys, for each key", lambda: iter(()), partial(mset, bench.bulk_keys)),
        Workload(f"`/batch` of {bench.bulk_keys} puts, for each key", lambda: iter(()),
                 partial(batch, bench.bulk_keys)),
        Workload(f"`DBSIZE`, {bench.zipf_keys:,} keys", listing.fill, partial(count_keys, bench.zipf_keys)),
        listing]


def memory_workloads(bench: Any) -> list[Workload]:
    elements = bench.elements
    scanned_keys = 4 * bench.bulk_keys
    ranking = zadd_workload(elements)
    return [
        ranking,
        Workload(f"a leaderboard, {elements:,} members", ranking.fill, writes(partial(leaderboard, elements))),
        Workload(f"85 % `HGET` and 15 % `HSET`, {elements:,} fields", partial(fill_hashes, elements),
                 writes(partial(mostly_hget, elements))),
        prefix_workload(bench.zipf_keys),
        Workload(f"`SCAN` over values of {SCANNED_BYTES // 1000} kB, for each key",
                 partial(fill_table, scanned_keys, SCANNED_BYTES), partial(scan, scanned_keys))]
