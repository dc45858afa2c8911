"""This version imports the recorded export of format 2, which a node with a value limit of 4,096 bytes has written.

    slices_test.py FOLDER DHTD DHT
"""
import pathlib
import subprocess
import sys

from harness import PATIENCE
from harness.nodes import Servers
from harness.resp import Connection


def main(folder, dhtd, dht):
    with Servers(dhtd) as servers:
        node = servers.start_node("--partitions=16")
        server = f"{node.host}:{node.port}"
        subprocess.run([dht, "import", folder / "export.jsonl", "--restart-ttl", "--server", server],
                       check=True, timeout=PATIENCE)
        with Connection(node.port) as redis:
            assert redis.call("GET", "string") == b"value"
            assert redis.call("HGETALL", "small") == [b"field", b"value"]
            words = redis.call("HGETALL", "hash")
            assert dict(zip(words[::2], words[1::2], strict=True)) == {b"f%d" % i: b"v%d" % i for i in range(600)}
            assert 800 < redis.call("TTL", "hash") <= 1000
            ranks = [word for i in range(4200) for word in (b"%d" % i, b"%d" % (i - 100))]
            assert redis.call("ZRANGE", "ranks", 0, -1, "WITHSCORES") == ranks
            redis.call("SELECT", 3)
            assert set(redis.call("SMEMBERS", "set")) == {b"m%d" % i for i in range(1000)}


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), *sys.argv[2:])
