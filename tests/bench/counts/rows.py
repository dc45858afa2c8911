"""The rows of the benchmark, their requests, and the responses that these must get."""
import re
from dataclasses import dataclass

from harness.resp import encode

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

    def request(self, key: int, serial: int) -> bytes:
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


# Rows that change the length of values follow all reads of their setup.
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
    Row("three", "http", "get", 64, 1),
    Row("three", "http", "put", 64, 1),
    Row("three", "http", "put", 1, 1),
    Row("three", "redis", "mget", 64, 1),
    Row("three", "redis", "mset", 64, 1),
    Row("three", "http", "put", 64, 1, "length"),
    Row("disk", "http", "put", 64, 1),
    Row("disk", "http", "put", 1, 1),
)
