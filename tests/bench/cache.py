"""Compares dhtd as a cache with Redis (allkeys-lru): hit rates, and resident memory while the value sizes change.

Usage: PYTHONPATH=tests python3 tests/bench/cache.py DHTD [hits] [memory]
"""
import itertools
import random
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

from harness.nodes import Servers
from harness.resp import Connection

MIB = 1 << 20


@contextmanager
def caches(dhtd: str, limit_mib: int) -> Iterator[dict[str, Connection]]:
    with Servers(dhtd) as servers:
        ours = servers.start_node("--threads=1", f"--max-memory={limit_mib}M", "--when-full=evict")
        theirs = servers.start_redis("--maxmemory", f"{limit_mib}mb", "--maxmemory-policy", "allkeys-lru")
        with Connection(ours.port) as first, Connection(theirs.port) as second:
            yield {"dhtd": first, "Redis": second}


def hit_rate(server: Connection, write_share: float) -> float:
    """Zipf's law over 200,000 keys. A miss is followed by a write. Redis counts uses in seconds, so this takes time."""
    choose = random.Random(1)
    weights = list(itertools.accumulate(rank ** -0.9 for rank in range(1, 200_001)))
    value = b"v" * 1000
    hits = reads = 0
    for step in range(1500):
        began = time.monotonic()
        keys = choose.choices(range(len(weights)), cum_weights=weights, k=100)
        written, read = keys[:int(write_share * 100)], keys[int(write_share * 100):]
        missed = [key for key, reply in zip(read, server.pipeline(("GET", key) for key in read), strict=True)
                  if reply is None]
        server.pipeline(("SET", key, value) for key in written + missed)
        if step >= 750:
            hits, reads = hits + len(read) - len(missed), reads + len(read)
        time.sleep(max(0.0, began + 0.008 - time.monotonic()))
    return hits / reads


def resident_ratios(server: Connection, limit_mib: int) -> list[float]:
    """Fills the cache twice with each size, and keeps reading a tenth of the first keys. Returns each size's peak."""
    peaks = []
    for size in (300, 5000, 70_000, 1200, 270_000, 600):
        peak = 0
        together = min(500, 1 + MIB // size)
        for first in range(0, 2 * limit_mib * MIB // size, together):
            server.pipeline(("SET", f"{size}:{key}", b"v" * size) for key in range(first, first + together))
            server.pipeline(("GET", f"300:{random.randrange(0, limit_mib * MIB // 150, 10)}") for _ in range(200))
            found = re.search(rb"used_memory_rss:(\d+)", server.raw("INFO", "memory"))
            peak = max(peak, int(found[1]) if found else 0)
        peaks.append(peak / (limit_mib * MIB))
    return peaks


def main(dhtd: str, parts: list[str]) -> None:
    for write_share in (0, 0.5) if "hits" in parts else ():
        with caches(dhtd, 32) as both:
            print(f"hit rate with {write_share:.0%} writes:",
                  ", ".join(f"{name} {hit_rate(server, write_share):.3f}" for name, server in both.items()), flush=True)
    if "memory" in parts:
        with caches(dhtd, 128) as both:
            for name, server in both.items():
                print(f"resident memory / limit, {name}:", *(f"{ratio:.2f}" for ratio in resident_ratios(server, 128)),
                      flush=True)


if __name__ == "__main__":
    main(sys.argv[1], sys.argv[2:] or ["hits", "memory"])
