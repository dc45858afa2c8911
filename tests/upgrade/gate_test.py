"""Upgrades a cluster of the last release under load, and raises its protocol version.

The raise is refused while a member is old or has --keep-protocol, and no other request makes it. Afterwards the old
version cannot join, and refuses a data directory without changing it. Requests over several hash slots are atomic
before and after the raise, which allows larger transactions and does not change the minimum of copies.

A cluster that begins with version 4 first gets version 6, by a request to an old member.
"""
import argparse
import contextlib
import hashlib
import re
import subprocess
import time

import atomicity
from clients import RedisClient
from harness import PATIENCE, free_port, require, say, wait_for
from harness.nodes import Servers
from rolling import (KEEP, KEPT_PROTOCOL, LEASE_S, NEWEST_PROTOCOL, OLD_PROTOCOL, old_cluster, post, reply_to,
                     require_fixed_minimum, require_watch)

RAISE = "/dht/raise-protocol"
DAY_S = 24 * 3600
# The workload writes such keys at its start.
WATCHED_PREFIX = "entry-"
DISK_FORMATS = {OLD_PROTOCOL: 7, NEWEST_PROTOCOL: 8}
# More than a partition takes with OLD_PROTOCOL.
LARGE_TRANSACTION_STEPS = 1100


def raise_in_mixed_cluster(cluster):
    """This is what the refusal of a transaction advises. Leaves only old nodes."""
    for node in cluster.nodes:
        cluster.restart(node, "old")
    upgraded = cluster.follower_with("old")
    cluster.restart(upgraded, "new")
    post(cluster.nodes_with("old")[0], RAISE)
    cluster.wait_for_protocol(OLD_PROTOCOL)
    cluster.restart(upgraded, "old")


def require_refused_raise(cluster, obstacles):
    """Each new node must name exactly the members `obstacles`, and must not count a day that ends the way back."""
    for node in cluster.nodes_with("new"):
        refusal = post(node, RAISE, expected=409)
        say(f"{node} refuses the raise: {refusal.strip()}")
        require(set(re.findall(r"\bn\d\b", refusal)) == {obstacle.name for obstacle in obstacles},
                f"the refusal does not name exactly {obstacles}: {refusal}")
        wait_for(f"{node} does not count the day", lambda node=node: node.status()["protocol_raise"]["in_s"] is None)
    cluster.wait_for_protocol(OLD_PROTOCOL)


def wait_for_counted_day(node):
    def seconds_left():
        return node.status().get("protocol_raise", {}).get("in_s")

    left_s = wait_for(f"{node} counts the day until the raise", seconds_left)
    require(DAY_S - 2 * PATIENCE < left_s <= DAY_S, f"{node} expects the raise in {left_s} s")
    require(node.status()["protocol_raise"]["to"] == NEWEST_PROTOCOL, f"{node} expects another version")


def require_versions(cluster, protocol, on_disk):
    cluster.wait_for_protocol(protocol)
    if not on_disk:
        return
    for node in cluster.nodes:
        written = (node.data_directory / "format").read_text().splitlines()[0]
        require(written == f"dht-rocksdb {DISK_FORMATS[protocol]}", f"{node} has the format '{written}'")


def upgrade_with_closed_gate(cluster):
    first = cluster.follower_with("old")
    cluster.restart(first, "new")
    # An old leader does not know the version, and so names no member.
    cluster.check_mix_under("old", lambda: require_refused_raise(cluster, []))

    cluster.restart(first, "new", KEEP)
    second = cluster.follower_with("old")
    cluster.restart(second, "new", KEEP)
    cluster.check_mix_under("new", lambda: require_refused_raise(cluster, cluster.nodes))
    cluster.restart(first, "new")
    cluster.restart(second, "new")
    last, = cluster.nodes_with("old")
    # The old version asks for its own newest version, which the cluster has.
    post(last, RAISE)
    cluster.check_mix_under("new", lambda: require_refused_raise(cluster, [last]))
    require_atomic_answers(cluster, OLD_PROTOCOL)

    cluster.restart(last, "new", KEEP)
    require_refused_raise(cluster, [last])
    cluster.restart(last, "new")


def require_limit_of_steps(node, protocol):
    key = f"large-{node}-{protocol}"
    commands = [["MULTI"], *(["SADD", key, number] for number in range(LARGE_TRANSACTION_STEPS)), ["EXEC"]]
    wait_for(f"{node} answers a large MULTI", lambda: atomicity.call(node, *commands) not in atomicity.TRANSIENT)
    with contextlib.closing(RedisClient(node)) as client:
        members = reply_to(client, "SCARD", key)
    expected = LARGE_TRANSACTION_STEPS if protocol == NEWEST_PROTOCOL else 0
    require(members == expected, f"a large MULTI at {node} adds {members} members with protocol {protocol}")


def require_atomic_answers(cluster, protocol):
    for node in cluster.nodes:
        atomicity.require_applied(node)
        require_limit_of_steps(node, protocol)
    atomicity.require_no_partial_write(cluster.nodes)


def use_features_without_raise(cluster):
    for node in cluster.nodes:
        wait_for_counted_day(node)
        require_watch(node, WATCHED_PREFIX)
        require(WATCHED_PREFIX in post(node, "/dht/snapshot"), f"the export of {node} lacks the entries")
    time.sleep(LEASE_S)  # gives the leader time for a mistake


def raise_protocol(cluster):
    say(post(cluster.follower_with("new"), RAISE).strip())
    cluster.wait_for_protocol(NEWEST_PROTOCOL)
    for node in cluster.nodes:
        post(node, RAISE)  # a second raise does no harm
        require("protocol_raise" not in node.status(), f"{node} expects another raise")


def checksums(directory):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in directory.rglob("*") if path.is_file()}


def require_refused_directory(cluster):
    node = cluster.follower_with("new")
    node.stop()
    before = checksums(node.data_directory)
    ended = subprocess.run([cluster.programs["old"], *node.options], capture_output=True, text=True,
                           timeout=PATIENCE, check=False)
    require(ended.returncode == 1 and f"has format {DISK_FORMATS[NEWEST_PROTOCOL]}, and this version" in ended.stderr,
            f"the old version ends with exit code {ended.returncode}: {ended.stderr}")
    require(before and checksums(node.data_directory) == before, "the old version has changed the directory")
    cluster.start(node, "new")
    cluster.wait_until_safe()
    require_watch(node, WATCHED_PREFIX)


def require_refused_member(cluster):
    with Servers(cluster.programs["old"]) as servers:
        stranger = servers.launch_node("stranger", free_port(), join=cluster.nodes[0])
        servers.wait_for_log(stranger, re.compile("versions? of the protocol"))
        require(not stranger.is_ready(), "the old version is ready")
        for node in cluster.nodes:
            require(stranger.name not in node.members(), f"{node} has the old version as a member")
    cluster.wait_until_safe()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "new_dhtd":
        parser.add_argument(name)
    parser.add_argument("storage", choices=["memory", "disk"])
    parser.add_argument("protocol", type=int, choices=[KEPT_PROTOCOL, OLD_PROTOCOL])
    arguments = parser.parse_args()
    on_disk = arguments.storage == "disk"
    with old_cluster(arguments.old_dhtd, arguments.new_dhtd, arguments.storage, arguments.protocol) as cluster:
        with cluster.under_load(refused_command="raise-protocol"):
            if arguments.protocol == KEPT_PROTOCOL:
                raise_in_mixed_cluster(cluster)
            upgrade_with_closed_gate(cluster)
            use_features_without_raise(cluster)
            require_versions(cluster, OLD_PROTOCOL, on_disk)
            raise_protocol(cluster)
            require_versions(cluster, NEWEST_PROTOCOL, on_disk)
            require_atomic_answers(cluster, NEWEST_PROTOCOL)
            cluster.restart(cluster.leader(), "new")
            require_fixed_minimum(cluster.nodes, 1)
        if on_disk:
            require_refused_directory(cluster)
        require_refused_member(cluster)


if __name__ == "__main__":
    main()
