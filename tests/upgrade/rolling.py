"""A cluster of three under load, whose nodes change between the "old" and the "new" version."""
import contextlib
import functools
import itertools
import json
import os
import re

import processes
from clients import TIMEOUT_S, OutcomeUnknownError, RefusedError
from harness import PATIENCE, require, say, wait_for
from harness.nodes import Servers
from harness.site import Site
from probe import Probe, is_steady
from unraised_clients import UnraisedHttpClient, UnraisedRedisClient
from workload import Workload

LEASE_S = 2
# Few, because moves are throttled under load.
PARTITIONS = 64
CLIENT_PAUSE_S = 0.05
MISUNDERSTANDING = re.compile(r".*(malformed|versions? .*of the protocol|reads format|[Dd]amaged).*")
MAKE_CLUSTER = "make-cluster"
# An old cluster has one of the first two least versions, and a new leader raises the first to the second. Only the last
# one shuts the old version out.
KEPT_PROTOCOL, OLD_PROTOCOL, NEWEST_PROTOCOL = 4, 6, 7
KEEP = "--keep-protocol"
# A busy machine may cause an election, which a node of either version can win.
LEADER_ATTEMPTS = 6
# So many groups of keys that some have only new primaries, which take transactions with KEPT_PROTOCOL.
UNRAISED_GROUPS = 16


def post(node, path, body=b"", expected=200):
    """Returns the text of the answer. Repeats a request that was not applied."""
    def attempt():
        answer = node.request("POST", path, body, timeout=PATIENCE)
        require(answer.status in (expected, 503), f"POST {path} at {node} gets {answer.status}: {answer.body}")
        return answer if answer.status == expected else None

    return wait_for(f"{node} answers POST {path}", attempt).body.decode()


def reply_to(client, *command):
    """Repeats the command until it is answered, so it must be idempotent."""
    def attempt():
        with contextlib.suppress(RefusedError, OutcomeUnknownError):
            return [client.call(*command)]
        return None

    return wait_for(f"{command[:2]} is answered", attempt)[0]


def keys_of(primary, prefix):
    """Yields keys that this node serves."""
    keys = (f"{prefix}{number}" for number in itertools.count())

    def next_if_served():
        key = next(keys)
        return json.loads(primary.get(f"/dht/where?key={key}") or "{}").get("primary") == primary.name and key

    while True:
        yield wait_for(f"{primary} serves a key", next_if_served, pause=0)


def set_copies(node):
    post(node, "/dht/set-copies?replicas=3&min=2")


def require_watch(node, prefix):
    """The cluster must have a key with the prefix."""
    def first_event():
        with node.http(timeout=PATIENCE).open(f"/watch?prefix={prefix}") as response:
            if response.status != 200:
                require(response.status == 503, f"a watch at {node} gets {response.status}: {response.read()}")
                return None
            return json.loads(response.readline())

    event = wait_for(f"{node} answers a watch", first_event)
    require(event.get("key", "").startswith(prefix), f"a watch at {node} begins with {event}")


def wait_for_protocol(nodes, protocol):
    wait_for(f"{nodes} have protocol {protocol}",
             lambda: all(node.status().get("protocol") == protocol for node in nodes))


def require_fixed_minimum(nodes, minimum):
    for node in nodes:
        status = wait_for(f"{node} has a status", node.status)
        require(status["min_copies"] == minimum and not status.get("min_copies_automatic"),
                f"{node} has not kept the fixed minimum of {minimum}")


def require_none(errors):
    require(not errors, "\n  ".join([f"{len(errors)} errors", *errors[:12]]))


class Cluster:
    """`programs` has the dhtd of each version."""

    def __init__(self, nodes, programs):
        self.nodes = nodes
        self.programs = programs
        self.may_be_unraised = True  # until `wait_for_protocol` has seen a higher version than KEPT_PROTOCOL
        self._added_options = {}

    def version_of(self, node):
        return "old" if node.program == self.programs["old"] else "new"

    def nodes_with(self, version):
        return [node for node in self.nodes if self.version_of(node) == version]

    def leader(self):
        return wait_for("the cluster has a leader", lambda: processes.leader_of(self.nodes))

    def follower_with(self, version):
        leader = self.leader()
        return next(node for node in self.nodes_with(version) if node is not leader)

    def protocols(self):
        return {wait_for(f"{node} has a status", node.status)["protocol"] for node in self.nodes}

    def start(self, node, version, *options):
        """`options` stay until the next call of this function or of `restart`."""
        self._added_options[node] = options
        node.start("--lua", *options, program=self.programs[version])

    def restart(self, node, version, *options):
        say(f"restart {node} with the {version} version {' '.join(options)}")
        node.stop()
        self._return(node, version, options)

    def fail_over(self, node):
        """Kills the node, and waits until the others serve all keys."""
        say(f"kill -9 {node}, which has the {self.version_of(node)} version")
        node.kill()
        survivors = [other for other in self.nodes if other is not node]
        with contextlib.closing(Probe(survivors, len(self.nodes), LEASE_S)) as probe:
            wait_for(f"{survivors} serve all keys", lambda: all(map(is_steady, probe.rounds.values())))

    def crash(self, node):
        self.fail_over(node)
        self._return(node, self.version_of(node), self._added_options[node])

    def check_mix_under(self, version, check):
        """Runs `check` while the versions are mixed and one node of `version` leads. Returns that leader."""
        require(self.nodes_with("old") and self.nodes_with("new"), "the versions are not mixed")
        for _ in range(LEADER_ATTEMPTS):
            leader = self.leader()
            if self.version_of(leader) != version:
                self.restart(leader, self.version_of(leader), *self._added_options[leader])
                continue
            check()
            self.wait_until_safe()
            if self.leader() is leader:
                say(f"checked: {leader} leads with the {version} version, and {self.nodes_with('new')} are new")
                return leader
        raise SystemExit(f"FAILED: no node of the {version} version has stayed the leader of the mixed cluster")

    def wait_until_safe(self):
        wait_for("all nodes are safe to stop",
                 lambda: all(n.get("/dht/safe-to-stop") for n in self.nodes) and processes.is_healthy(self.nodes))

    def wait_for_protocol(self, protocol):
        wait_for_protocol(self.nodes, protocol)
        self.may_be_unraised = protocol == KEPT_PROTOCOL

    def wait_for_copies(self, count):
        wait_for(f"all nodes know of {count} copies",
                 lambda: all(node.status().get("replicas") == count for node in self.nodes))

    @contextlib.contextmanager
    def under_load(self, refused_command=None):
        """Fails in the end if a client got a wrong answer, or if a node could not read a message or a file."""
        workload = self._workload()
        workload.start()
        yield
        errors = workload.finish()
        errors += [f"{node} logs: {match[0]}" for node in self.nodes
                   for match in MISUNDERSTANDING.finditer(node.log())
                   if refused_command is None or f" {refused_command} " not in match[0]]
        require_none(errors)

    def _workload(self):
        if not self.may_be_unraised:
            return Workload(self.nodes, seed=1, pause_s=CLIENT_PAUSE_S)
        clients = [functools.partial(client, self) for client in (UnraisedHttpClient, UnraisedRedisClient)]
        return Workload(self.nodes, seed=1, pause_s=CLIENT_PAUSE_S, group_clients=clients, groups=UNRAISED_GROUPS)

    def _return(self, node, version, options):
        self.start(node, version, *options)
        self.wait_until_safe()


def both_programs(old_dhtd, new_dhtd):
    """The paths are absolute, because a node of make-cluster runs in its own folder."""
    require(not os.path.samefile(old_dhtd, new_dhtd), "the old and the new dhtd are the same file")
    return {"old": os.path.abspath(old_dhtd), "new": os.path.abspath(new_dhtd)}


@contextlib.contextmanager
def nodes_of_make_cluster(dhtd):
    """Yields nodes with the files that this dhtd writes: TLS, a secret, tokens, and a minimum of two copies."""
    with Servers(dhtd, wrapper=("setpriv", "--pdeathsig=KILL")) as servers:
        nodes = Site(servers).add_nodes(f"--lease={LEASE_S * 1000}", f"--partitions={PARTITIONS}", "--threads=2",
                                        "--cache=16M")
        for node in nodes:
            node.access["timeout"] = TIMEOUT_S
        yield nodes


@contextlib.contextmanager
def old_cluster(old_dhtd, new_dhtd, kind, protocol):
    """Yields a healthy cluster of the old version. `kind` is "memory", "disk" or MAKE_CLUSTER.

    With KEPT_PROTOCOL, each node has --keep-protocol until its first restart.
    """
    programs = both_programs(old_dhtd, new_dhtd)
    if kind == MAKE_CLUSTER:
        running = nodes_of_make_cluster(programs["old"])
    else:
        running = processes.running(programs["old"], LEASE_S * 1000, PARTITIONS, on_disk=kind == "disk")
    with running as nodes:
        cluster = Cluster(nodes, programs)
        for node in nodes:
            cluster.start(node, "old", *([KEEP] if protocol == KEPT_PROTOCOL else []))
        cluster.wait_until_safe()
        cluster.wait_for_protocol(protocol)
        yield cluster
