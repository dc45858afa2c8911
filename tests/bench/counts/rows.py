"""The rows of the benchmark, their requests, and the responses that these must get."""
import re
from collections.abc import Iterator
from dataclasses import dataclass
from random import Random

from features import FEATURES
from harness.resp import encode

KEYS = 10_000
ROUNDS_BY_CONNECTIONS = {1: 150, 16: 12, 64: 24}
FEATURE_ROUNDS = 24
VALUE = b"v" * 100
FIELDS = rb"[^\r]*\r\n(?:[^\r]+\r\n)*\r\n"
RESPONSES = {("http", "get"): rb"HTTP/1.1 200" + FIELDS + VALUE, ("http", "put"): rb"HTTP/1.1 20" + FIELDS,
             ("redis", "get"): rb"\$100\r\n" + VALUE + rb"\r\n", ("redis", "set"): rb"\+OK\r\n",
             ("redis", "mget"): rb"\*2\r\n(?:\$100\r\n" + VALUE + rb"\r\n){2}", ("redis", "mset"): rb"\+OK\r\n"}


def key_name(number: int) -> str:
    return f"key:{number:012}"


@dataclass(frozen=True)
class Row:
    setup: str
    protocol: str
    operation: str
    connections: int
    depth: int
    # What differs between a request's head and the one before it: "length" or "trace".
    changing: str = ""

    def __str__(self) -> str:
        return f"{self.setup} {self.protocol} {self.operation} {self.connections}x{self.depth} {self.changing}".strip()

    @property
    def keys_per_request(self) -> int:
        return 2 if self.operation in ("mget", "mset") else 1

    @property
    def keys(self) -> range:
        return range(0, KEYS, self.keys_per_request)

    @property
    def rounds(self) -> int:
        return ROUNDS_BY_CONNECTIONS[self.connections]

    @property
    def is_noisy(self) -> bool:
        return False

    def preparation(self) -> Iterator[bytes]:
        """Commands that create the row's own entries. Each has a number as its reply."""
        return iter(())

    def request(self, key: int, serial: int, random: Random) -> bytes:
        """`serial` counts the requests of the connection."""
        if self.protocol == "redis":
            value = [VALUE] if self.operation.endswith("set") else []
            words = [word for number in range(key, key + self.keys_per_request) for word in (key_name(number), *value)]
            return bytes(encode(self.operation.upper(), *words))
        head = f"{self.operation.upper()} /kv/{key_name(key)} HTTP/1.1\r\nHost: localhost\r\n"
        if self.changing == "trace":
            head += f"traceparent: 00-{key + 1:032x}-{serial + 1:016x}-01\r\n"
        if self.operation == "get":
            return f"{head}\r\n".encode()
        body = b"v" * (90 + serial % 21) if self.changing == "length" else VALUE
        return f"{head}Content-Length: {len(body)}\r\n\r\n".encode() + body

    def responses(self) -> re.Pattern[bytes]:
        """Matches the responses to one pipeline."""
        return re.compile(b"(?:%b){%d}" % (RESPONSES[self.protocol, self.operation], self.depth))


@dataclass(frozen=True)
class FeatureRow(Row):
    """The operation names one of FEATURES. Each connection adds one key."""

    @property
    def keys(self) -> range:
        return range(self.connections)

    @property
    def rounds(self) -> int:
        return FEATURE_ROUNDS

    @property
    def is_noisy(self) -> bool:
        return FEATURES[self.operation].visits_each_partition

    def name_of(self, key: int) -> str:
        """The row's keys share a partition."""
        return f"{{{self.operation}}}{key}"

    def preparation(self) -> Iterator[bytes]:
        for key in self.keys:
            yield from FEATURES[self.operation].preparation(self.name_of(key))

    def request(self, key: int, serial: int, random: Random) -> bytes:
        return FEATURES[self.operation].request(self.name_of(key), random)

    def responses(self) -> re.Pattern[bytes]:
        return re.compile(b"(?:%b){%d}" % (FEATURES[self.operation].response, self.depth))


# Rows that change the length of values follow all reads of these values.
ROWS = (
    Row("one", "http", "get", 1, 1),
    Row("one", "http", "get", 64, 1),
    Row("one", "http", "get", 16, 16),
    Row("one", "http", "get", 64, 1, "trace"),
    Row("one", "http", "get", 16, 16, "trace"),
    Row("one", "redis", "get", 16, 16),
    Row("one", "redis", "set", 16, 16),
    Row("one", "http", "put", 16, 16),
    Row("one", "http", "put", 16, 16, "length"),
    FeatureRow("one", "http", "prefix", 1, 1),
    FeatureRow("one", "redis", "zadd-large", 4, 1),
    # While its clock stands still, a node asks for read grants only once. So only the first row can read at a backup.
    FeatureRow("three", "redis", "hget-small", 16, 1),
    Row("three", "http", "get", 64, 1),
    Row("three", "http", "put", 64, 1),
    Row("three", "http", "put", 1, 1),
    Row("three", "redis", "mget", 64, 1),
    Row("three", "redis", "mset", 64, 1),
    Row("three", "http", "put", 64, 1, "length"),
    FeatureRow("three", "redis", "dbsize", 1, 1),
    FeatureRow("three", "redis", "hset-large", 4, 1),
    FeatureRow("three", "redis", "getbit-large", 4, 1),
    Row("three", "redis", "set", 16, 16),
    Row("disk", "http", "put", 64, 1),
    Row("disk", "http", "put", 1, 1),
    FeatureRow("disk", "redis", "hset-large", 4, 1),
)
