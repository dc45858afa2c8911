"""Slows down the syncs of single nodes, with slow_sync.c."""
import contextlib
import pathlib
import subprocess
import tempfile

FOREVER_S = 10**6


def _delay_file(node):
    return node.directory / f"{node.name}.delay"


@contextlib.contextmanager
def prepared(nodes):
    """The syncs of nodes that start in this context can be delayed."""
    # Not in the nodes' directory, whose file system may forbid programs.
    with tempfile.TemporaryDirectory() as directory:
        library = f"{directory}/slow_sync.so"
        source = pathlib.Path(__file__).with_name("slow_sync.c")
        subprocess.run(["gcc", "-std=c23", "-shared", "-fPIC", "-o", library, source], check=True)
        for node in nodes:
            node.variables |= {"LD_PRELOAD": library, "SYNC_DELAY_FILE": str(_delay_file(node))}
        yield


def delay_syncs(node, delay_s):
    _delay_file(node).write_text(f"{delay_s * 1000:.0f}\n", encoding="utf-8")


def repair(node):
    _delay_file(node).unlink(missing_ok=True)
