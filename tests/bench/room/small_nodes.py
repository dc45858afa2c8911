"""Nodes with a small disk or memory limit, and entries whose values follow from their keys."""
import contextlib
import pathlib
import random
import shutil
import subprocess
from collections.abc import Iterable
from typing import Any

from harness import free_port, require
from harness.nodes import Node, Servers
from harness.resp import Connection, error_code

PATIENCE_S = 600
BATCH_BYTES = 500_000
_NOISE = random.Random(1).randbytes(1 << 24)


def value_of(number: int, size: int) -> bytes:
    start = number * 100_003 % (len(_NOISE) - size)
    return _NOISE[start:start + size]


def pipeline(node: Node, commands: Iterable[tuple[object, ...]]) -> list[object]:
    with Connection(node.redis_port, PATIENCE_S) as connection:
        return list(connection.pipeline(commands))


def batches(count: int, size: int) -> Iterable[range]:
    step = BATCH_BYTES // size
    return (range(first, min(first + step, count)) for first in range(0, count, step))


def put(node: Node, numbers: range, size: int) -> bool:
    """Returns False if a put was refused for lack of room."""
    replies = set(pipeline(node, (("SET", number, value_of(number, size)) for number in numbers))) - {"OK"}
    require(all(error_code(reply) == "OOM" for reply in replies), f"a put has failed: {replies}")
    return not replies


def check_values(node: Node, numbers: range, size: int) -> None:
    for number, reply in zip(numbers, pipeline(node, (("GET", number) for number in numbers)), strict=True):
        require(reply == value_of(number, size), f"GET {number} gives {reply!r:.200}")


def own_row(node: Node) -> dict[str, Any]:
    status = node.status()
    return next(member for member in status["members"] if member["id"] == status["id"])


class SmallNodes(contextlib.ExitStack):
    """Each disk is a tmpfs, so the process needs a mount namespace in which it is root."""

    def __init__(self, dhtd: str, megabytes: int, on_disk: bool) -> None:
        super().__init__()
        self.megabytes = megabytes
        self.on_disk = on_disk
        self.servers: Servers = self.enter_context(Servers(dhtd))
        self._count = 0

    def disk_of(self, name: str) -> pathlib.Path:
        return pathlib.Path(self.servers.directory, name)

    def add(self, seed: Node | None = None) -> Node:
        self._count += 1
        name = f"n{self._count}"
        if self.on_disk:
            disk = self.disk_of(name)
            disk.mkdir()
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={self.megabytes}M", "none", disk], check=True)
            self.callback(subprocess.check_call, ["umount", "--lazy", disk])
        return self.start(name, free_port(), seed)

    def start(self, name: str, port: int, seed: Node | None) -> Node:
        # With two copies, two nodes can take over the copies of a third one.
        options = ["--lease=3000", "--replicas=2"]
        if self.on_disk:
            options += [f"--data-dir={self.disk_of(name)}/data", "--cache=32M", "--return-patience=10"]
        else:
            options += [f"--max-memory={self.megabytes}M"]
        node: Node = self.servers.start_node(*options, name=name, port=port, join=seed)
        self.callback(node.kill)
        return node

    def percent_used(self, node: Node) -> int:
        """Of the memory limit, or of the whole disk with the reserve."""
        used = shutil.disk_usage(self.disk_of(node.name)).used if self.on_disk else own_row(node)["used_bytes"]
        return round(100 * int(used) / (self.megabytes << 20))
