"""The heavy loads. Each stays within the documented limits."""
import dataclasses
import os
from collections.abc import Callable

from harness.resp import encode

MEGABYTE = b"v" * 1_000_000
ELEMENTS = 100_000


@dataclasses.dataclass(frozen=True)
class Load:
    """Each connection repeats its pipeline. A silent connection sends its commands once, and never reads."""
    pipelines: list[bytes]
    preparation: bytes = b""
    silent: list[bytes] = dataclasses.field(default_factory=list)


def collection(command: str, key: str, *value: str, first: int = 0) -> bytes:
    words = [word for number in range(first, first + ELEMENTS) for word in (f"{number:06}", *value)]
    return bytes(encode(command, key, *words))


def large_values(count: int) -> bytes:
    return b"".join(encode("SET", f"large{number}", MEGABYTE) for number in range(count))


def on_large_values(command: str, *arguments: int) -> bytes:
    return b"".join(encode(command, f"large{number % 32}", *arguments) for number in range(256))


def transaction(commands: bytes) -> bytes:
    return b"".join((encode("MULTI"), commands, encode("EXEC")))


def small_sets(count: int) -> bytes:
    return b"".join(encode("SET", f"small{number}", "v") for number in range(count))


def intersections() -> Load:
    """Forty of them, in eight hash slots, so that a transaction reads less than 8 MiB in each."""
    pairs = [(f"{{{slot}}}a", f"{{{slot}}}b") for slot in range(8)]
    return Load([transaction(b"".join(encode("SINTER", *pair) * 5 for pair in pairs))],
                b"".join(collection("SADD", a) + collection("SADD", b, first=ELEMENTS - 100) for a, b in pairs))


def patterns() -> Load:
    subscription = encode("PSUBSCRIBE", *(f"*:{number}:*" for number in range(10_000)))
    return Load([encode("PUBLISH", "c" * 60, "m") * 1000], silent=[subscription])


def bulk() -> Load:
    """Overwrites 160 MB of values that do not compress."""
    value = os.urandom(20_000)
    return Load([b"".join(encode("SET", f"bulk{number}:{i}", value) for i in range(2000)) for number in range(4)])


LOADS: dict[str, Callable[[], Load]] = {
    "none": lambda: Load([]),
    "set": lambda: Load([small_sets(10_000)] * 2),
    "multi-set": lambda: Load([transaction(small_sets(50_000))]),
    "multi-sinter": intersections,
    "hset": lambda: Load([encode("HSET", f"hash{number}", "000007", "w") * 100 for number in range(32)],
                         b"".join(collection("HSET", f"hash{number}", "v") for number in range(32))),
    "bitcount": lambda: Load([on_large_values("BITCOUNT")], large_values(32)),
    "expire": lambda: Load([on_large_values("EXPIRE", 1000)] * 16, large_values(32)),
    "get": lambda: Load([encode("GET", f"large{number % 32}") for number in range(500)], large_values(32)),
    "subscribers": lambda: Load([encode("PUBLISH", "c", "m" * 100) * 1000], silent=[encode("SUBSCRIBE", "c")] * 1000),
    "patterns": patterns,
    "bulk": bulk,
}
