"""Requests whose cost must stay far below that of the whole value, or of the whole table."""
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from random import Random

from harness.resp import encode

SMALL_ELEMENTS = 8
LARGE_ELEMENTS = 7000
# The nodes stand still while a command is sent, so each command must fit into the buffers of a socket.
ELEMENTS_PER_COMMAND = 1000
LINE = '{{"order":{:6},"state":"shipped","items":3}}\n'
NUMBER = rb":\d+\r\n"
# Ten of the keys that all rows share have this prefix.
LISTING = b"GET /kv?prefix=key:00000000471 HTTP/1.1\r\nHost: localhost\r\n\r\n"
LISTED = rb'HTTP/1.1 200(?:[^{]*\{"key"[^\n]*\n){10}[^{]*\{"next":null\}\n'


@dataclass(frozen=True)
class Feature:
    """The functions get a key. `response` is a regular expression."""
    request: Callable[[str, Random], bytes]
    response: bytes
    preparation: Callable[[str], Iterator[bytes]] = lambda key: iter(())
    visits_each_partition: bool = False


def name_of(number: int) -> str:
    return f"customer-{number}"


def batches(elements: int) -> Iterator[range]:
    for first in range(0, elements, ELEMENTS_PER_COMMAND):
        yield range(first, min(first + ELEMENTS_PER_COMMAND, elements))


def fill_hash(fields: int, key: str) -> Iterator[bytes]:
    for batch in batches(fields):
        yield encode("HSET", key, *(word for number in batch for word in (name_of(number), f"seen {number} times")))


def fill_sorted_set(key: str) -> Iterator[bytes]:
    for batch in batches(LARGE_ELEMENTS):
        yield encode("ZADD", key, *(word for number in batch for word in (number, name_of(number))))


def fill_string(key: str) -> Iterator[bytes]:
    for batch in batches(LARGE_ELEMENTS):
        yield encode("APPEND", key, "".join(map(LINE.format, batch)))


def hget(key: str, random: Random) -> bytes:
    return bytes(encode("HGET", key, name_of(random.randrange(SMALL_ELEMENTS))))


def hset(key: str, random: Random) -> bytes:
    return bytes(encode("HSET", key, name_of(random.randrange(LARGE_ELEMENTS)), f"left {random.randrange(10**6)}"))


def zadd(key: str, random: Random) -> bytes:
    return bytes(encode("ZADD", key, random.randrange(LARGE_ELEMENTS), name_of(random.randrange(LARGE_ELEMENTS))))


def getbit(key: str, random: Random) -> bytes:
    return bytes(encode("GETBIT", key, random.randrange(8 * LARGE_ELEMENTS * len(LINE.format(0)))))


FEATURES = {
    "hget-small": Feature(hget, rb"\$12\r\nseen \d times\r\n", partial(fill_hash, SMALL_ELEMENTS)),
    "hset-large": Feature(hset, rb":0\r\n", partial(fill_hash, LARGE_ELEMENTS)),
    "zadd-large": Feature(zadd, rb":0\r\n", fill_sorted_set),
    "getbit-large": Feature(getbit, rb":[01]\r\n", fill_string),
    "dbsize": Feature(lambda key, random: bytes(encode("DBSIZE")), rb":1\d{4}\r\n", visits_each_partition=True),
    "prefix": Feature(lambda key, random: LISTING, LISTED, visits_each_partition=True),
}
