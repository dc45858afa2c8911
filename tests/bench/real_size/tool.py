"""Runs the command dht: a leave, and an export that is checked while it streams."""
import base64
import contextlib
import json
import os
import select
import subprocess
import tempfile
import time
from collections.abc import Generator

import entries
from bench import Bench
from harness import require
from harness.nodes import Node
from report import note
from settings import MB


def output_of(bench: Bench, server: Node, *arguments: str) -> Generator[bytes, None, None]:
    """Yields the standard output in pieces. Fails unless the command ends in time with exit code 0."""
    command = [str(bench.settings.dht), "--server", server.address, *arguments]
    give_up = time.monotonic() + bench.servers.patience
    with (tempfile.TemporaryFile() as errors,
          subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=errors,
                           env=os.environ | bench.table.access.environment) as process):
        assert process.stdout
        try:
            while True:
                left = give_up - time.monotonic()
                require(left > 0 and bool(select.select([process.stdout], [], [], left)[0]),
                        f"not within {bench.servers.patience:.0f} s: dht {arguments[0]}")
                if not (piece := os.read(process.stdout.fileno(), 1 << 20)):
                    break
                yield piece
            code = process.wait(bench.servers.patience)
        finally:
            process.kill()
        bench.servers.check()
        errors.seek(0)
        message = errors.read()[-500:].decode(errors="replace").strip()
        require(code == 0, f"dht {arguments[0]} ended with exit code {code}: {message}")


def leave(bench: Bench, node: Node) -> None:
    """A node that has left refuses clients, so the load must avoid the node from the start."""
    bench.cluster.withdraw(node)
    b"".join(output_of(bench, bench.cluster.serving[0], "leave", node.name))
    bench.cluster.stop(node)


def is_right(bench: Bench, line: bytes) -> bool:
    """True also for the export's first and last line, and for the keys that the load writes."""
    entry = json.loads(line)
    if "key" not in entry or (number := entries.number_of(entry["key"])) in entries.Keys.OF_LOAD:
        return True
    return base64.b64decode(entry["value64"]) == bench.table.expected(number)


def export(bench: Bench) -> None:
    """Counts all entries, and checks the value of one entry in each piece of the output."""
    size = lines = wrong = 0
    with contextlib.closing(output_of(bench, bench.cluster.serving[0], "export", "-")) as pieces:
        for piece in pieces:
            size += len(piece)
            lines += piece.count(b"\n")
            if len(parts := piece.split(b"\n", 2)) == 3:
                wrong += not is_right(bench, parts[1])
    count, expected = lines - 2, len(bench.table.keys.all)  # the first and the last line describe the export
    note(f"the export has {count} entries in {size / MB:.0f} MB")
    bench.verdict.expect(count == expected, f"export: {count} entries instead of {expected}")
    bench.verdict.expect(wrong == 0, f"export: {wrong} values of the sample are wrong")
