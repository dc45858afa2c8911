"""Takes one large sorted set through a failover, a join, a backup and a restore, and times each step.

Meanwhile a client adds members, and at the end each acknowledged one must be there. Run this with PYTHONPATH=tests.
"""
import argparse
import contextlib
import itertools
import json
import subprocess
import threading
import time
from collections.abc import Iterator

from harness import require
from harness.nodes import Node, Servers

KEY = "ranks"
MEMBERS_PER_COMMAND = 2000


def member_name(number: int) -> str:
    return f"member:{number:015}"


@contextlib.contextmanager
def timed(step: str) -> Iterator[None]:
    began = time.monotonic()
    yield
    print(f"{step:10} {time.monotonic() - began:8.1f} s", flush=True)


def fill(node: Node, members: int) -> None:
    with node.redis() as redis:
        for first in range(0, members, MEMBERS_PER_COMMAND):
            numbers = range(first, min(first + MEMBERS_PER_COMMAND, members))
            reply = redis.call("ZADD", KEY, *(word for number in numbers for word in (number, member_name(number))))
            require(reply == len(numbers), f"ZADD got {reply}")


class Editor(threading.Thread):
    """Adds members with negative scores, one at a time, and repeats each until it is acknowledged."""

    def __init__(self, node: Node) -> None:
        super().__init__(daemon=True)
        self.node = node
        self.acknowledged = 0
        self.longest_wait = 0.0
        self.must_end = threading.Event()

    def run(self) -> None:
        with self.node.redis() as redis:
            while not self.must_end.wait(0.002):
                began = time.monotonic()
                while redis.error_of("ZADD", KEY, -1 - self.acknowledged, f"late:{self.acknowledged}"):
                    time.sleep(0.01)
                self.longest_wait = max(self.longest_wait, time.monotonic() - began)
                self.acknowledged += 1


def check(node: Node, members: int, least_late: int) -> None:
    """Reads the whole set by ranks. The late members must have no gap."""
    with node.redis() as redis:
        late = redis.call("ZCARD", KEY) - members
        require(late >= least_late, f"{node} has {late} of {least_late} acknowledged members")
        expected = itertools.chain((f"late:{number}" for number in reversed(range(late))),
                                   map(member_name, range(members)))
        for first in range(0, late + members, 100_000):
            names = [name.decode() for name in redis.call("ZRANGE", KEY, first, first + 99_999)]
            require(names == list(itertools.islice(expected, 100_000)), f"{node} has wrong members from rank {first}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("dht")
    parser.add_argument("--members", type=int, default=10_000_000)
    parser.add_argument("--disk", action="store_true", help="give the nodes data directories")
    options = parser.parse_args()

    def dht(node: Node, *words: str) -> bytes:
        return subprocess.run([options.dht, f"--server={node.address}", *words], stdout=subprocess.PIPE,
                              check=True).stdout

    with Servers(options.dhtd, patience=3600) as servers:
        nodes = servers.start_cluster(3, on_disk=options.disk)
        with timed("fill"):
            fill(nodes[0], options.members)
        primary = json.loads(dht(nodes[0], "where", KEY, "--json"))["primary"]
        victim, *nodes = sorted(nodes, key=lambda node: bool(node.name != primary))
        editor = Editor(nodes[0])
        editor.start()
        with timed("failover"):
            victim.kill()
            servers.wait_until_safe(nodes)
        with timed("join"):
            nodes.append(servers.start_node(join=nodes[0], on_disk=options.disk))
            servers.wait_until_safe(nodes)
        backups = str(servers.directory / "backups")
        before_backup = editor.acknowledged
        with timed("backup"):
            dht(nodes[2], "backup", backups)
        with timed("verify"):
            dht(nodes[2], "verify")
        require(editor.is_alive(), "the editing client has failed")
        editor.must_end.set()
        editor.join()
        print(f"{editor.acknowledged} edits, of which the longest took {editor.longest_wait:.2f} s")
        check(nodes[2], options.members, editor.acknowledged)
        for node in nodes:
            node.kill()
        restored = servers.start_node(on_disk=options.disk)
        with timed("restore"):
            dht(restored, "restore", backups)
        check(restored, options.members, before_backup)


if __name__ == "__main__":
    main()
