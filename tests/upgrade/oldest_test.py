"""Upgrades a cluster of 0.2.0 node by node under load, fails over while the versions are mixed, and goes back.
Then upgrades again and raises the protocol with a watch, after which the old version must be refused.

Usage: oldest_test.py OLD_DHTD NEW_DHTD memory|disk
"""
import hashlib
import json
import pathlib
import re
import subprocess
import sys
import time

from harness import PATIENCE, require, say, wait_for
from rolling import FIRST_PROTOCOL, WATCH_PROTOCOL, old_cluster

# Each combination of versions serves the clients for this time.
DWELL_S = 1
# The workload writes such keys before the first upgrade.
WATCHED_PREFIX = "entry-"


def watch(node):
    """Returns the status and the first line of a watch, or None if the node asks to try again."""
    with node.http(timeout=PATIENCE).open(f"/watch?prefix={WATCHED_PREFIX}") as response:
        return None if response.status == 503 else (response.status, json.loads(response.readline()))


def require_watch(node):
    status, event = wait_for(f"{node} answers a watch", lambda: watch(node))
    require(status == 200 and event.get("key", "").startswith(WATCHED_PREFIX),
            f"a watch at {node} gets {status}: {event}")


def peer_connections(nodes):
    """The open sockets with which the nodes have connected to each other, by their inodes."""
    files = {file for node in nodes for file in node.open_files()}
    ports = {node.port for node in nodes}
    rows = map(str.split, pathlib.Path("/proc/net/tcp").read_text(encoding="ascii").splitlines()[1:])
    return {inode for _, _, remote, state, _, _, _, _, _, inode, *_ in rows
            if state == "01" and int(remote.partition(":")[2], 16) in ports and f"socket:[{inode}]" in files}


def checksums(directory):
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in directory.rglob("*") if path.is_file()}


def refuses_watches_quietly(cluster):
    """Requires that each new node refuses a watch. Returns False if a connection between nodes ends meanwhile."""
    old = {node.name for node in cluster.nodes if node.program == cluster.programs["old"]}
    before = peer_connections(cluster.nodes)
    for node in cluster.nodes:
        if node.name not in old:
            status, answer = wait_for(f"{node} answers a watch", lambda node=node: watch(node))
            named = set(re.findall(r"\bn\d\b", answer.get("message", "").partition("Upgrade")[2]))
            require(status == 409 and named and named <= old, f"a watch at {node} gets {status}: {answer}")
            say(f"{node} refuses a watch: {answer['message']}")
    return before and before <= peer_connections(cluster.nodes)


def require_refused_watches(cluster):
    # A busy machine may end a connection once, but a request that the old version cannot read does so each time.
    require(any(refuses_watches_quietly(cluster) for _ in range(3)), "a refused watch ends connections of nodes")


def upgrade_and_raise_protocol(cluster):
    for node in cluster.nodes:
        cluster.restart(node, "new")
    cluster.wait_for_protocol(FIRST_PROTOCOL)
    say("raise the protocol with a watch")
    require_watch(cluster.nodes[0])
    cluster.wait_for_protocol(WATCH_PROTOCOL)


def require_refused_directory(cluster, node):
    before = checksums(node.data_directory)
    ended = subprocess.run([cluster.programs["old"], *node.options], capture_output=True, text=True,
                           timeout=PATIENCE, check=False)
    require(ended.returncode == 1 and "has format 5, and this version reads format 4" in ended.stderr,
            f"the old version ends with exit code {ended.returncode}: {ended.stderr}")
    require(before and checksums(node.data_directory) == before, "the old version has changed the directory")


def require_refused_handshake(cluster, node):
    others = [other for other in cluster.nodes if other is not node]

    def lists_node(other):
        return node.name in {member["name"] for member in wait_for(f"{other} answers", other.status)["members"]}

    wait_for(f"{node} has left", lambda: not any(map(lists_node, others)))
    logged = len(node.log())
    node.start(program=cluster.programs["old"])
    wait_for(f"the log of {node} names the protocol",
             lambda: re.search("versions? of the protocol", node.log()[logged:]))
    require(node.get("/readyz") is None, "the old version is ready")
    require(not any(map(lists_node, others)), "the old version is a member")
    node.stop()


def try_to_go_back(cluster, on_disk):
    node = cluster.nodes[-1]
    say(f"restart {node} with the old version, which must be refused")
    node.stop()
    if on_disk:
        require_refused_directory(cluster, node)
    else:
        require_refused_handshake(cluster, node)
    cluster.start(node, "new")
    require_watch(node)


def main():
    if len(sys.argv) != 4 or sys.argv[3] not in ("memory", "disk"):
        sys.exit(__doc__)
    on_disk = sys.argv[3] == "disk"
    with old_cluster(sys.argv[1], sys.argv[2], on_disk) as cluster:
        with cluster.under_load():
            cluster.upgrade_and_go_back(check_mix=lambda: time.sleep(DWELL_S),
                                        before_crash=lambda: require_refused_watches(cluster))
            upgrade_and_raise_protocol(cluster)
        try_to_go_back(cluster, on_disk)


if __name__ == "__main__":
    main()
