"""The dhtd processes of one cluster."""
import contextlib
import os
import shutil
import signal
import sys

from clients import TIMEOUT_S
from harness import HOST, free_port
from harness.nodes import Servers

# Short, so that a cluster on disk restores copies while a fault lasts.
RETURN_PATIENCE_S = 3
# Data directories are in memory if possible, so that other users of the machine's disk add no faults of their own.
MEMORY_DIRECTORY = "/dev/shm"
MEMORY_NEEDED_BYTES = 4 << 30


def has_all_copies(status):
    return bool(status.get("ready") and status["partitions"]["healthy"] == status["partitions"]["total"]
                and not status["partitions"]["moving"])


def members_in(status, state):
    return {member["name"] for member in status.get("members", []) if member["state"] == state}


def is_healthy(nodes):
    """True if the nodes are the active members of one cluster, agree on the leader, and have all copies."""
    for node in nodes:
        node.require_no_exit()
    statuses = [node.status() for node in nodes]
    return (all(has_all_copies(status) and not status.get("symptoms") and "outage" not in status
                and members_in(status, "active") == {node.name for node in nodes} for status in statuses)
            and len({(status["cluster"], status["leader"]) for status in statuses}) == 1)


def leader_of(nodes):
    """The leader in the newest map that a node has, or None."""
    newest = max((node.status() for node in nodes), key=lambda status: status.get("revision", 0))
    return next((node for node in nodes if node.name == newest.get("leader")), None)


def _parent_directory():
    """None stands for the usual place of temporary files, which $TMPDIR chooses."""
    if "TMPDIR" in os.environ or not os.access(MEMORY_DIRECTORY, os.W_OK):
        return None
    return MEMORY_DIRECTORY if shutil.disk_usage(MEMORY_DIRECTORY).free > MEMORY_NEEDED_BYTES else None


@contextlib.contextmanager
def running(dhtd, lease_ms, partitions, on_disk, zones="abc", addresses=None, logs=None):
    """Yields the nodes of one cluster, which are not started yet, and kills them in the end.

    Only the main thread starts a node, because the process is killed when the starting thread ends.
    """
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("FAILED: stopped by SIGTERM"))
    addresses = addresses or [(HOST, free_port()) for _ in zones]
    options = ["--join=" + ",".join(f"{host}:{port}" for host, port in addresses), f"--expect={len(zones)}",
               f"--lease={lease_ms}", f"--partitions={partitions}", "--threads=2"]
    if on_disk:
        options += ["--cache=16M", f"--return-patience={RETURN_PATIENCE_S}"]
    with Servers(dhtd, _parent_directory(), logs, wrapper=["setpriv", "--pdeathsig=KILL"]) as servers:
        yield [servers.add_node(f"n{number}", port, *options, f"--zone={zone}", host=host, on_disk=on_disk,
                                access={"timeout": TIMEOUT_S})
               for number, ((host, port), zone) in enumerate(zip(addresses, zones, strict=True), 1)]
