"""Upgrades a cluster of three node by node under load, fails over while the versions are mixed, and goes back.
Then upgrades again and raises the protocol with a watch, after which the old version must be refused.

Usage: upgrade.py OLD_DHTD NEW_DHTD memory|disk
"""
import contextlib
import hashlib
import http.client
import json
import os
import pathlib
import re
import subprocess
import sys
import time

import processes
from harness import PATIENCE, free_ports, require, wait_for
from helpers import say
from probe import Probe, is_steady
from workload import Workload

LEASE_S = 2
# Few, because moves are throttled under load.
PARTITIONS = 64
CLIENT_PAUSE_S = 0.05
# Each combination of versions serves the clients for this time.
DWELL_S = 1
MISUNDERSTANDING = re.compile(r".*(malformed|versions? .*of the protocol|reads format|[Dd]amaged).*")
OLD_PROTOCOL, WATCH_PROTOCOL = 2, 3
# The workload writes such keys before the first upgrade.
WATCHED_PREFIX = "entry-"


def watch(node):
    """Returns the status and the first line of a watch, or None if the node asks to try again."""
    with contextlib.closing(http.client.HTTPConnection(node.host, node.port, timeout=PATIENCE)) as connection:
        connection.request("GET", f"/watch?prefix={WATCHED_PREFIX}")
        response = connection.getresponse()
        return None if response.status == 503 else (response.status, json.loads(response.readline()))


def require_watch(node):
    status, event = wait_for(f"{node} answers a watch", lambda: watch(node))
    require(status == 200 and event.get("key", "").startswith(WATCHED_PREFIX),
            f"a watch at {node} gets {status}: {event}")


def peer_connections(nodes):
    """The open sockets with which the nodes have connected to each other, by their inodes."""
    files = set()
    for node in nodes:
        for descriptor in pathlib.Path(f"/proc/{node.process.pid}/fd").iterdir():
            with contextlib.suppress(FileNotFoundError):
                files.add(os.readlink(descriptor))
    ports = {node.port for node in nodes}
    rows = map(str.split, pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()[1:])
    return {inode for _, _, remote, state, _, _, _, _, _, inode, *_ in rows
            if state == "01" and int(remote.partition(":")[2], 16) in ports and f"socket:[{inode}]" in files}


def checksums(directory):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in directory.rglob("*") if path.is_file()}


class Upgrade:

    def __init__(self, nodes, programs):
        self._nodes = nodes
        self._programs = programs

    def run(self):
        first, second, third = self._nodes
        self._restart(first, "new")
        # The leader's version is in the majority, so the two survivors have different versions.
        self._crash_leader("old")
        self._restart(second, "new")
        self._crash_leader("new")
        self._restart(third, "new")
        for node in self._nodes:
            self._restart(node, "old")

    def raise_protocol(self):
        for node in self._nodes:
            say(f"restart {node} with the new version")
            node.stop()
            node.start(self._programs["new"])
            self.wait_until_safe()
        self._wait_for_protocol(OLD_PROTOCOL)
        say("raise the protocol with a watch")
        require_watch(self._nodes[0])
        self._wait_for_protocol(WATCH_PROTOCOL)

    def try_to_go_back(self, on_disk):
        node = self._nodes[-1]
        say(f"restart {node} with the old version, which must be refused")
        node.stop()
        if on_disk:
            self._require_refused_directory(node)
        else:
            self._require_refused_handshake(node)
        node.start(self._programs["new"])
        self.wait_until_safe()
        require_watch(node)

    def wait_until_safe(self):
        wait_for("all nodes are safe to stop",
                 lambda: all(n.get("/dht/safe-to-stop") for n in self._nodes) and processes.is_healthy(self._nodes))

    def _wait_for_protocol(self, protocol):
        wait_for(f"all nodes have protocol {protocol}",
                 lambda: all(node.status().get("protocol") == protocol for node in self._nodes))

    def _require_refused_directory(self, node):
        before = checksums(node.directory / node.name)
        ended = subprocess.run([self._programs["old"], *node.options], capture_output=True, text=True,
                               timeout=PATIENCE, check=False)
        require(ended.returncode == 1 and "has format 5, and this version reads format 4" in ended.stderr,
                f"the old version ends with exit code {ended.returncode}: {ended.stderr}")
        require(before and checksums(node.directory / node.name) == before, "the old version has changed the directory")

    def _require_refused_handshake(self, node):
        others = [other for other in self._nodes if other is not node]

        def lists_node(other):
            return node.name in {member["name"] for member in wait_for(f"{other} answers", other.status)["members"]}

        wait_for(f"{node} has left", lambda: not any(map(lists_node, others)))
        logged = len(node.log())
        node.start(self._programs["old"])
        wait_for(f"the log of {node} names the protocol",
                 lambda: re.search("versions? of the protocol", node.log()[logged:]))
        require(node.get("/readyz") is None, "the old version is ready")
        require(not any(map(lists_node, others)), "the old version is a member")
        node.stop()

    def _refuses_watches_quietly(self):
        """Requires that each new node refuses a watch. Returns False if a connection between nodes ends meanwhile."""
        old = {node.name for node in self._nodes if node.program == self._programs["old"]}
        before = peer_connections(self._nodes)
        for node in self._nodes:
            if node.name not in old:
                status, answer = wait_for(f"{node} answers a watch", lambda node=node: watch(node))
                named = set(re.findall(r"\bn\d\b", answer.get("message", "").partition("Upgrade")[2]))
                require(status == 409 and named and named <= old, f"a watch at {node} gets {status}: {answer}")
                say(f"{node} refuses a watch: {answer['message']}")
        return before and before <= peer_connections(self._nodes)

    def _start(self, node, version):
        node.start(self._programs[version])
        self.wait_until_safe()
        time.sleep(DWELL_S)
        self.wait_until_safe()

    def _restart(self, node, version):
        say(f"restart {node} with the {version} version")
        node.stop()
        self._start(node, version)

    def _leader_with(self, version):
        """Returns the leader if it has this version. Otherwise restarts it, so that another node takes over."""
        leader = processes.leader_of(self._nodes)
        if leader and leader.program != self._programs[version]:
            self._restart(leader, "new" if version == "old" else "old")
            return None
        return leader

    def _crash_leader(self, version):
        leader = wait_for(f"a node of the {version} version leads", lambda: self._leader_with(version))
        # A busy machine may end a connection once, but a request that the old version cannot read does so each time.
        require(any(self._refuses_watches_quietly() for _ in range(3)), "a refused watch ends connections of nodes")
        say(f"kill -9 the leader {leader}, which has the {version} version")
        leader.kill()
        survivors = [node for node in self._nodes if node is not leader]
        with contextlib.closing(Probe(survivors, len(self._nodes), LEASE_S)) as probe:
            wait_for(f"{survivors} serve all keys", lambda: all(map(is_steady, probe.rounds.values())))
        self._start(leader, version)


def main():
    if len(sys.argv) != 4 or sys.argv[3] not in ("memory", "disk") or sys.argv[1] == sys.argv[2]:
        sys.exit(__doc__)
    programs = {"old": sys.argv[1], "new": sys.argv[2]}
    on_disk = sys.argv[3] == "disk"
    with processes.running([("127.0.0.1", port) for port in free_ports(3)], "abc") as nodes:
        processes.configure(nodes, LEASE_S * 1000, PARTITIONS, on_disk)
        for node in nodes:
            node.start(programs["old"])
        upgrade = Upgrade(nodes, programs)
        upgrade.wait_until_safe()
        workload = Workload(nodes, seed=1, pause_s=CLIENT_PAUSE_S)
        workload.start()
        upgrade.run()
        upgrade.raise_protocol()
        errors = workload.finish()
        errors += [f"{node} logs: {match[0]}" for node in nodes for match in MISUNDERSTANDING.finditer(node.log())]
        require(not errors, "\n  ".join([f"{len(errors)} errors", *errors[:12]]))
        upgrade.try_to_go_back(on_disk)


if __name__ == "__main__":
    main()
