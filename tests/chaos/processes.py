"""The dhtd processes of one cluster."""
import contextlib
import json
import os
import pathlib
import shutil
import signal
import sys
import tempfile

from clients import HttpClient, OutcomeUnknownError, RefusedError
from harness.process import Process
from helpers import say

# Short, so that a cluster on disk restores copies while a fault lasts.
RETURN_PATIENCE_S = 3
# Data directories are in memory if possible, so that other users of the machine's disk add no faults of their own.
MEMORY_DIRECTORY = "/dev/shm"
MEMORY_NEEDED_BYTES = 4 << 30


class Node(Process):
    """Only the main thread starts a node, because the process is killed when the starting thread ends."""

    def __init__(self, name, host, port, zone, directory):
        super().__init__(name, directory)
        self.host = host
        self.port = port
        self.directory = directory
        self.options = [f"--name={name}", f"--host={host}", f"--port={port}", f"--zone={zone}"]
        self.environment = dict(os.environ)
        self.program = None

    def start(self, program):
        self.program = program
        self.launch(["setpriv", "--pdeathsig=KILL", program, *self.options], self.environment)

    def kill(self):
        self.require_no_exit()
        super().kill()
        self.process = None

    def stop(self):
        super().stop()
        self.process = None

    def get(self, path):
        """The body, or None if the node refuses or does not answer."""
        with contextlib.closing(HttpClient(self)) as client, contextlib.suppress(RefusedError, OutcomeUnknownError):
            return client.request("GET", path)[2]
        return None

    def status(self):
        """Empty if the node does not answer."""
        return json.loads(self.get("/dht/status") or "{}")


def configure(nodes, lease_ms, partitions, on_disk):
    """Gives the nodes the options with which they form one cluster."""
    seeds = ",".join(f"{node.host}:{node.port}" for node in nodes)
    for node in nodes:
        node.options += [f"--join={seeds}", f"--expect={len(nodes)}", f"--lease={lease_ms}",
                         f"--partitions={partitions}", "--threads=2"]
        if on_disk:
            node.options += [f"--data-dir={node.directory / node.name}", "--cache=16M",
                             f"--return-patience={RETURN_PATIENCE_S}"]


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
def running(addresses, zones, log_directory=None):
    """Yields nodes that are not started yet, and kills them in the end. Prints the ends of their logs on a failure."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("FAILED: stopped by SIGTERM"))
    with tempfile.TemporaryDirectory(prefix="dhtd-test-", dir=_parent_directory()) as directory:
        nodes = [Node(f"n{number}", host, port, zone, pathlib.Path(directory))
                 for number, ((host, port), zone) in enumerate(zip(addresses, zones, strict=True), 1)]
        try:
            yield nodes
        except BaseException:
            for node in nodes:
                if node.program:
                    say("\n".join([f"the log of {node} ends with:", *node.log().splitlines()[-25:]]))
            raise
        finally:
            for node in nodes:
                Process.kill(node)
            if log_directory:
                log_directory.mkdir(parents=True, exist_ok=True)
                for log in pathlib.Path(directory).glob("*.log"):
                    shutil.copy(log, log_directory)
