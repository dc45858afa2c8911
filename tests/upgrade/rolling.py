"""Takes a cluster of three under load through all mixes of an old and a new version."""
import contextlib
import functools
import os
import re
import subprocess

import processes
from clients import HttpClient
from harness import require, say, wait_for
from probe import Probe, is_steady
from workload import Workload

LEASE_S = 2
# Few, because moves are throttled under load.
PARTITIONS = 64
CLIENT_PAUSE_S = 0.05
MISUNDERSTANDING = re.compile(r".*(malformed|versions? .*of the protocol|reads format|[Dd]amaged).*")
# Before 0.4.0, a node that has left answers a peer's new connection with a 503, and then parses its hello as HTTP.
HELLO_AFTER_LEAVE = re.compile(r"(left the cluster\n(?:(?!.*listening on).*\n)*?).*not a well-formed HTTP request\.\n")
FIRST_PROTOCOL, WATCH_PROTOCOL, COPIES_PROTOCOL = 2, 3, 4


@functools.cache
def has_lua(program):
    """True from release 0.4.0 on, which also has sorted sets."""
    return "--lua" in subprocess.check_output([program, "--help"], text=True)


def start_node(node, program):
    node.start(*(["--lua"] if has_lua(program) else []), program=program)


def set_copies(node, expected):
    with contextlib.closing(HttpClient(node)) as client:
        return client.request("POST", "/dht/set-copies?replicas=3&min=2", expected=(expected,))[2]


class Cluster:
    """`programs` has the dhtd of the versions "old" and "new"."""

    def __init__(self, nodes, programs):
        self.nodes = nodes
        self.programs = programs

    def upgrade_and_go_back(self, check_mix, before_crash=lambda: None):
        """Calls `check_mix` after each step, and `before_crash` while the versions are mixed."""
        first, second, third = self.nodes
        # The leader's version is in the majority, so the two survivors have different versions.
        for node, majority in (first, "old"), (second, "new"):
            self.restart(node, "new")
            self._check(check_mix)
            leader = wait_for(f"a node of the {majority} version leads",
                              lambda version=majority: self._leader_with(version, check_mix))
            before_crash()
            self._crash(leader, majority)
            self._check(check_mix)
        for node, version in (third, "new"), (first, "old"), (second, "old"), (third, "old"):
            self.restart(node, version)
            self._check(check_mix)

    def restart(self, node, version):
        say(f"restart {node} with the {version} version")
        node.stop()
        say(f"{node} has stopped")
        self.start(node, version)

    def start(self, node, version):
        start_node(node, self.programs[version])
        self.wait_until_safe()

    def wait_until_safe(self):
        wait_for("all nodes are safe to stop",
                 lambda: all(n.get("/dht/safe-to-stop") for n in self.nodes) and processes.is_healthy(self.nodes))

    def wait_for_protocol(self, protocol):
        wait_for(f"all nodes have protocol {protocol}",
                 lambda: all(node.status().get("protocol") == protocol for node in self.nodes))

    def wait_for_copies(self, count):
        wait_for(f"all nodes know of {count} copies",
                 lambda: all(node.status().get("replicas") == count for node in self.nodes))

    @contextlib.contextmanager
    def under_load(self, refused_command=None):
        """Fails in the end if a client got a wrong answer, or if a node could not read a message or a file."""
        workload = Workload(self.nodes, seed=1, pause_s=CLIENT_PAUSE_S)
        workload.start()
        yield
        errors = workload.finish()
        errors += [f"{node} logs: {match[0]}" for node in self.nodes
                   for match in MISUNDERSTANDING.finditer(self._log_of(node))
                   if refused_command is None or f" {refused_command} " not in match[0]]
        require_none(errors)

    def _log_of(self, node):
        return node.log() if has_lua(self.programs["old"]) else HELLO_AFTER_LEAVE.sub(r"\1", node.log())

    def _check(self, check_mix):
        check_mix()
        self.wait_until_safe()

    def _leader_with(self, version, check_mix):
        """Returns the leader if it has this version. Otherwise restarts it, so that another node takes over."""
        leader = processes.leader_of(self.nodes)
        if leader and leader.program != self.programs[version]:
            self.restart(leader, "new" if version == "old" else "old")
            self._check(check_mix)
            return None
        return leader

    def _crash(self, leader, version):
        say(f"kill -9 the leader {leader}, which has the {version} version")
        leader.kill()
        survivors = [node for node in self.nodes if node is not leader]
        with contextlib.closing(Probe(survivors, len(self.nodes), LEASE_S)) as probe:
            wait_for(f"{survivors} serve all keys", lambda: all(map(is_steady, probe.rounds.values())))
        self.start(leader, version)


def require_none(errors):
    require(not errors, "\n  ".join([f"{len(errors)} errors", *errors[:12]]))


@contextlib.contextmanager
def old_cluster(old_dhtd, new_dhtd, on_disk):
    """Yields a healthy cluster of the old version."""
    require(not os.path.samefile(old_dhtd, new_dhtd), "the old and the new dhtd are the same file")
    with processes.running(old_dhtd, LEASE_S * 1000, PARTITIONS, on_disk) as nodes:
        for node in nodes:
            start_node(node, old_dhtd)
        cluster = Cluster(nodes, {"old": old_dhtd, "new": new_dhtd})
        cluster.wait_until_safe()
        yield cluster
