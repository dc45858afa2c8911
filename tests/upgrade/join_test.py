"""Nodes that start alone, without --join, and are then told to join a cluster with another least protocol version.

The README's cluster is upgraded in this way. A new node begins with the newest version, and must give it up in a
cluster that is not raised. A cluster with the newest version must refuse an old node, which keeps its entries.
Nodes of both releases also bootstrap one cluster together, with the old version and a fixed minimum of copies.
"""
import argparse
import contextlib

import processes
from clients import RedisClient
from harness import require, say, wait_for
from harness.nodes import Servers
from rolling import (KEEP, KEPT_PROTOCOL, LEASE_S, NEWEST_PROTOCOL, OLD_PROTOCOL, Cluster, both_programs, keys_of, post,
                     reply_to, require_fixed_minimum, require_none, require_watch, set_copies, wait_for_protocol)

# Enough for every member to be the primary of some.
KEYS_PER_NODE = 24
OPTIONS = (f"--lease={LEASE_S * 1000}", "--partitions=16", "--threads=2")
# Together more than 8 MiB.
LARGE_VALUE, LARGE_READS = b"x" * 1_000_000, 10


class Group:
    """One cluster, and the entries that it must have."""

    def __init__(self, servers, programs, on_disk):
        self.nodes = []
        self._servers = servers
        self._programs = programs
        self._on_disk = on_disk
        self._entries = {}

    def start(self, version, *options):
        """Starts an empty cluster of one."""
        self._servers.dhtd = self._programs[version]
        cache = ["--cache=16M"] if self._on_disk else []
        node = self._servers.start_node(*OPTIONS, *cache, *options, on_disk=self._on_disk)
        say(f"{node} has started alone with the {version} version")
        self.nodes = [node]
        return self

    def fill(self):
        self._write(self.nodes[0], "alone")
        return self

    def absorb(self, other):
        node, = other.nodes
        post(node, "/dht/join", self.nodes[0].address)
        say(f"{node} has joined {self.nodes}")
        self.nodes.append(node)
        self._entries |= other._entries
        self._servers.wait_until_safe(self.nodes)
        self._write(node, "joined")
        self.check()
        return node

    def refuse(self, other, reason):
        """Both clusters must keep their members and entries."""
        node, = other.nodes
        answer = node.request("POST", "/dht/join", self.nodes[0].address)
        say(f"the join of {node} gets {answer.status}: {answer.body.decode().strip()}")
        require(answer.status >= 400 and reason in answer.body.decode(), f"the answer does not say '{reason}'")
        other.check()
        self.check()

    def remove(self, node):
        if self._on_disk:  # a node in memory leaves when it stops
            post(node, "/dht/leave")
        node.stop()
        self.nodes.remove(node)
        self._servers.wait_until_safe(self.nodes)

    def restart(self, node):
        """The node must be on disk."""
        node.stop()
        node.start()
        self._servers.wait_until_safe(self.nodes)
        self.check()

    def leader(self):
        return wait_for("the cluster has a leader", lambda: processes.leader_of(self.nodes))

    def check(self):
        for node in self.nodes:
            require(node.members() == sorted(member.name for member in self.nodes), f"{node} has other members")
            for key, value in self._entries.items():
                answer = self._request(node, "GET", key)
                require((answer.status, answer.body) == (200, value), f"{node} answers {answer} for {key}")

    def _write(self, node, label):
        for number in range(KEYS_PER_NODE):
            key = f"key-{node}-{label}-{number}"
            self._entries[key] = f"value of {key}".encode()
            answer = self._request(node, "PUT", key, self._entries[key])
            require(answer.status == 201, f"{node} answers {answer} to the write of {key}")

    @staticmethod
    def _request(node, method, key, value=b""):
        def attempt():
            answer = node.request(method, f"/kv/{key}", value)
            return None if answer.status == 503 else answer

        return wait_for(f"{node} answers {method} {key}", attempt)


def upgrade_by_joins(start, on_disk):
    def add_new_node():
        alone = start("new")
        wait_for_protocol(alone.nodes, NEWEST_PROTOCOL)
        node = cluster.absorb(alone)
        require_watch(node, "key-")
        return node

    cluster = start("old").fill()
    for _ in range(2):
        cluster.absorb(start("old"))
    leader = cluster.leader()
    first, second = (node for node in cluster.nodes if node is not leader)

    cluster.remove(first)
    upgraded = add_new_node()
    if on_disk:
        cluster.restart(upgraded)  # its directory has the newest format
    wait_for_protocol(cluster.nodes, OLD_PROTOCOL)
    require_fixed_minimum(cluster.nodes, 1)

    cluster.remove(second)
    add_new_node()
    require(cluster.leader() is leader, "the old leader was replaced")
    set_copies(upgraded)
    wait_for_protocol(cluster.nodes, OLD_PROTOCOL)

    # The new node comes first, because three copies need three members.
    add_new_node()
    cluster.remove(leader)
    cluster.check()
    wait_for_protocol(cluster.nodes, OLD_PROTOCOL)

    say("the way back is open")
    cluster.absorb(start("old").fill())
    wait_for_protocol(cluster.nodes, OLD_PROTOCOL)
    require_fixed_minimum(cluster.nodes, 2)


def require_large_reads(nodes):
    """An old primary refuses to read so much at once, and a new primary sends it even to an old node."""
    for primary in nodes:
        key = next(keys_of(primary, "large-"))
        with contextlib.closing(RedisClient(primary)) as client:
            reply_to(client, "SET", key, LARGE_VALUE)
        for node in nodes:
            with contextlib.closing(RedisClient(node)) as client:
                require(reply_to(client, "MGET", *[key] * LARGE_READS) == [LARGE_VALUE] * LARGE_READS,
                        f"{node} gets wrong values from {primary}")


def join_new_clusters(start):
    old = start("old").fill()
    cluster = start("new").fill()
    cluster.refuse(old, "runs an older release")
    wait_for_protocol(cluster.nodes, NEWEST_PROTOCOL)

    keeping = start("new", KEEP)
    keeping.absorb(old)
    wait_for_protocol(keeping.nodes, OLD_PROTOCOL)
    keeping.absorb(start("old", KEEP).fill())
    wait_for_protocol(keeping.nodes, OLD_PROTOCOL)
    require_large_reads(keeping.nodes)


def bring_entries_to_old_cluster(start):
    start("old").fill().absorb(start("new").fill())
    unraised = start("old", KEEP).fill()
    unraised.absorb(start("new").fill())
    wait_for_protocol(unraised.nodes, KEPT_PROTOCOL if unraised.leader() is unraised.nodes[0] else OLD_PROTOCOL)


def bootstrap_together(programs, on_disk):
    for versions in ("old", "new", "new"), ("old", "old", "new"):
        with processes.running(programs["old"], LEASE_S * 1000, 16, on_disk) as nodes:
            cluster = Cluster(nodes, programs)
            for node, version in zip(nodes, versions, strict=True):
                cluster.start(node, version)
            cluster.wait_until_safe()
            cluster.wait_for_protocol(OLD_PROTOCOL)
            require_fixed_minimum(nodes, 1)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "new_dhtd":
        parser.add_argument(name)
    parser.add_argument("storage", choices=["memory", "disk"])
    arguments = parser.parse_args()
    programs = both_programs(arguments.old_dhtd, arguments.new_dhtd)
    on_disk = arguments.storage == "disk"
    with Servers(programs["old"], wrapper=("setpriv", "--pdeathsig=KILL")) as servers:
        def start(version, *options):
            return Group(servers, programs, on_disk).start(version, *options)

        upgrade_by_joins(start, on_disk)
        join_new_clusters(start)
        bring_entries_to_old_cluster(start)
        require_none([f"{node} logs: {line}" for node in servers.all for line in node.log().splitlines()
                      if "malformed" in line])
    bootstrap_together(programs, on_disk)


if __name__ == "__main__":
    main()
