"""Records the bytes of a release, in a new folder beside this file. The folder has the version of dhtd as its name.
The cluster has two copies, and keeps its protocol version like one that was upgraded and not raised. The subfolder
`raised` has the data of a second cluster, with the newest protocol and disk format, and a minimum of two copies.

    python3 -B tests/compatibility/record.py build/release
"""
import json
import os
import pathlib
import shutil
import subprocess
import sys
import tarfile
import time
import urllib.parse

from harness import require, resp
from harness.nodes import Servers
from recorded_cluster import NAMES, call_in_database, request, start_durable_cluster

# Restored nodes also call their recorded addresses. No test listens on this host.
RECORDED_HOST = "127.0.99.1"
NINETY_YEARS = 90 * 365 * 24 * 3600
DATABASE = 3
# Disk format 7 logs a small change of so large a value as a patch.
LARGE_VALUE = b"0123456789" * 1700
# Each group is written by transactions over several partitions.
GROUPS = [[f"group/{group}/{key}" for key in range(4)] for group in range(16)]


def mset_of(keys, value):
    return ["MSET", *(word for key in keys for word in (key, value))]


class Recorder:
    """Writes entries, and notes what the cluster has acknowledged."""

    def __init__(self):
        self.entries = {}

    def put(self, node, key, value, ttl=None):
        key = urllib.parse.quote(key)
        response = request(node, "PUT", key, value, f"?ttl={ttl}" if ttl else "")
        require(response.status in (200, 201), f"the put of {key} got {response}")
        self.entries[key] = {"key": key, "value": urllib.parse.quote(value), "version": response.version}
        if ttl:
            self.entries[key]["end"] = round(time.time() + ttl, 3)

    def put_element(self, node, key, query, value):
        """Notes the stored bytes of the hash or set, and what a request for the element answers."""
        key = urllib.parse.quote(key)
        require(request(node, "PUT", key, value, query).status == 201, f"the put of {key}{query} failed")
        self.note_stored(node, key, element={"query": query, "value": urllib.parse.quote(value)})

    def put_in_database(self, node, write, read):
        """Notes the stored entry of a Redis key, and the reply to the command `read`."""
        call_in_database(node, DATABASE, write)
        self.note_stored(node, f"%FFdht-database-{DATABASE:02}{write[1]}",
                         redis={"database": DATABASE, "command": read, "reply": call_in_database(node, DATABASE, read)})
        self.note_stored(node, "%FFdht-database-in-use")

    def note_stored(self, node, key, **checks):
        stored = request(node, "GET", key)
        require(stored.status == 200, f"the get of {key} got {stored}")
        self.entries[key] = {"key": key, "value": urllib.parse.quote(stored.body), "version": stored.version, **checks}

    def delete(self, node, key):
        key = urllib.parse.quote(key)
        require(request(node, "DELETE", key).status == 204, f"the delete of {key} failed")
        self.entries[key] = {"key": key}

    def put_group(self, node, keys):
        """Notes only that the keys have one value, because later transactions have no known outcome."""
        call_in_database(node, 0, mset_of(keys, 0))
        self.entries[keys[0]] = {"key": keys[0], "same_value": keys}

    def put_each_kind(self, node, prefix):
        for number in range(8):
            self.put(node, prefix + b"%d" % number, b"value-%d" % number)
        self.put(node, prefix + b"binary\0\xff\n", bytes(range(0, 256, 15)))
        self.put(node, prefix + "{tag}ä".encode(), '"€"\\\n'.encode())
        self.put(node, prefix + b"empty", b"")
        self.put(node, prefix + b"compressible", b"abc" * 100)
        for end in (b"", b"a", b"ab"):
            self.put(node, prefix + b"patched", LARGE_VALUE + end)
        self.put(node, prefix + b"ends-late", b"alive", ttl=NINETY_YEARS)
        self.put_element(node, prefix + b"hash", "?field=name", b"Anna")
        self.put_element(node, prefix + b"hash", "?field=%FF", b"long" * 50)
        self.put_element(node, prefix + b"set", "?member=red", b"")
        # Database 0 has other values under the same keys.
        string, hash_, set_ = (prefix.decode() + name for name in ("2", "hash", "set"))
        self.put_in_database(node, ["SET", string, "other"], ["GET", string])
        self.put_in_database(node, ["HSET", hash_, "name", "Berta"], ["HGETALL", hash_])
        self.put_in_database(node, ["SADD", set_, "green"], ["SMEMBERS", set_])
        scores = prefix.decode() + "scores"
        self.put_in_database(node, ["ZADD", scores, "1798156800000", "a", "-1.5", "b", "-inf", "c", "-1.5", ""],
                             ["ZRANGE", scores, "0", "-1", "WITHSCORES"])


def archived(member):
    """Leaves out the reserved disk space, RocksDB's text logs, and the owner."""
    member.uid = member.gid = 0
    member.uname = member.gname = ""
    return None if pathlib.Path(member.name).name.startswith(("reserve.", "LOG")) else member


def begin_transactions(servers, node):
    """Keeps transactions in flight, so that a crash leaves intents and decisions on the disks."""
    connections = [servers.enter_context(node.redis()) for _ in GROUPS]
    for connection, keys in zip(connections, GROUPS, strict=True):
        connection.send(b"".join(resp.encode(*mset_of(keys, value)) for value in range(200)))
    for connection in connections:
        require(connection.read() == "OK", "a transaction failed")


def record_cluster(servers, dht, folder, raises_protocol):
    recorder = Recorder()
    options = [] if raises_protocol else ["--keep-protocol", "--replicas=2"]
    nodes = start_durable_cluster(servers, "--partitions=8", *options, host=RECORDED_HOST)
    if raises_protocol:
        server = f"{nodes[0].host}:{nodes[0].port}"
        subprocess.run([dht, "set-copies", "--replicas=3", "--min-copies=2", "--server", server], check=True)
    recorder.put_each_kind(nodes[0], b"table/")
    # A restart moves these entries into RocksDB's table files. Later entries stay in its write-ahead log.
    for node in nodes:
        node.kill()
    a, b, c = start_durable_cluster(servers, host=RECORDED_HOST)
    # Node a stops cleanly, as for an upgrade, and misses some writes. The other nodes crash.
    a.stop()
    recorder.put_each_kind(b, b"log/")
    recorder.put(b, b"table/0", b"overwritten")
    recorder.delete(b, b"table/1")
    for keys in GROUPS if raises_protocol else []:
        recorder.put_group(b, keys)
    recorder.put(b, b"ends-soon", b"ended", ttl=5)
    subprocess.run([dht, "export", folder / "export.jsonl", "--server", f"{b.host}:{b.port}"], check=True)
    if raises_protocol:
        begin_transactions(servers, b)
    b.kill()
    c.kill()
    lines = [json.dumps(entry) + "\n" for entry in recorder.entries.values()]
    (folder / "entries.jsonl").write_text("".join(lines), encoding="ascii")
    with tarfile.open(folder / "disk.tar.xz", "w:xz") as archive:
        for name in NAMES:
            archive.add(servers.directory / name, name, filter=archived)


def main(build):
    dhtd, dht = build / "apps/dhtd/dhtd", build / "apps/dht/dht"
    version = subprocess.check_output([dhtd, "--version"], text=True).split()[1]
    release = pathlib.Path(__file__).parent / version
    require(not release.exists(), f"{release} exists, and was not changed. Set a new version in meson.build.")
    with Servers(dhtd) as servers:
        folder = servers.directory / "recorded"
        (folder / "raised").mkdir(parents=True)
        subprocess.run([build / "tests/compatibility/compatibility", "--test-case=record", "--no-skip", "--minimal"],
                       env={**os.environ, "DHT_WIRE_FILE": folder / "wire.txt"}, check=True)
        record_cluster(servers, dht, folder, raises_protocol=False)
        with Servers(dhtd) as raised_servers:
            record_cluster(raised_servers, dht, folder / "raised", raises_protocol=True)
        shutil.move(folder, release)
    print(f"Recorded {release}. Add it to recorded_releases and recorded_clusters in tests/compatibility/meson.build.")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]))
