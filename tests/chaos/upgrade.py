"""Upgrades a cluster of three node by node under load, fails over while the versions are mixed, and goes back.

Usage: upgrade.py OLD_DHTD NEW_DHTD memory|disk
"""
import contextlib
import re
import sys
import time

import processes
from harness import free_ports, require, wait_for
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

    def wait_until_safe(self):
        wait_for("all nodes are safe to stop",
                 lambda: all(n.get("/dht/safe-to-stop") for n in self._nodes) and processes.is_healthy(self._nodes))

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
    with processes.running([("127.0.0.1", port) for port in free_ports(3)], "abc") as nodes:
        processes.configure(nodes, LEASE_S * 1000, PARTITIONS, on_disk=sys.argv[3] == "disk")
        for node in nodes:
            node.start(programs["old"])
        upgrade = Upgrade(nodes, programs)
        upgrade.wait_until_safe()
        workload = Workload(nodes, seed=1, pause_s=CLIENT_PAUSE_S)
        workload.start()
        upgrade.run()
        errors = workload.finish()
        errors += [f"{node} logs: {match[0]}" for node in nodes for match in MISUNDERSTANDING.finditer(node.log())]
        require(not errors, "\n  ".join([f"{len(errors)} errors", *errors[:12]]))


if __name__ == "__main__":
    main()
