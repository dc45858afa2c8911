"""Nodes of both releases, without --partitions and --write-buffer, whose defaults differ between the releases.

A cluster keeps the number of partitions of its bootstrap, and each node that joins takes that number.
"""
import argparse

from harness import free_ports, require, say
from harness.nodes import Node, Servers, join_option
from rolling import KEEP, LEASE_S, NEWEST_PROTOCOL, OLD_PROTOCOL, both_programs, post, wait_for_protocol

OLD_PARTITIONS, NEW_PARTITIONS = 1024, 128
OLD_RESERVE_BYTES = 128 << 20
KEYS_PER_NODE = 50
OPTIONS = (f"--lease={LEASE_S * 1000}", "--threads=2")


class Trial:
    """Starts the nodes of one cluster, and knows the entries that the cluster must have."""

    def __init__(self, servers: Servers, programs: dict[str, str], on_disk: bool) -> None:
        self.nodes: list[Node] = []
        self._servers = servers
        self._programs = programs
        self._on_disk = on_disk
        self._keys: list[str] = []

    def launch(self, version: str, port: int, *options: str) -> Node:
        node = self._servers.add_node(f"{version}-{port}", port, *OPTIONS, *options, on_disk=self._on_disk)
        self.nodes.append(node)
        node.start(program=self._programs[version])
        return node

    def start_alone(self, version: str, *options: str) -> Node:
        node = self.launch(version, free_ports(1)[0], *options)
        self._servers.wait_until_safe([node])
        self.write(node)
        return node

    def join_with_entries(self, version: str) -> None:
        post(self.start_alone(version), "/dht/join", self.nodes[0].address)

    def join_by_seed(self, version: str) -> None:
        self.launch(version, free_ports(1)[0], f"--join={self.nodes[0].address}")

    def restart(self, node: Node, version: str) -> None:
        node.stop()
        node.start(program=self._programs[version])

    def wait_until_safe(self) -> None:
        self._servers.wait_until_safe(self.nodes)

    def write(self, node: Node) -> None:
        for _ in range(KEYS_PER_NODE):
            key = f"key-{len(self._keys)}"
            self._servers.wait_for(f"{node} stores {key}",
                                   lambda key=key: node.request("PUT", f"/kv/{key}", key.encode()).status < 300)
            self._keys.append(key)

    def check(self, protocol: int, *allowed_partitions: int) -> None:
        self.wait_until_safe()
        wait_for_protocol(self.nodes, protocol)
        counts = {self._servers.wait_for(f"{node} has a status", node.status)["partitions"]["total"]
                  for node in self.nodes}
        require(len(counts) == 1 and counts <= set(allowed_partitions), f"{self.nodes} have {counts} partitions")
        for node in self.nodes:
            for key in self._keys:
                self._servers.wait_for(f"{node} has {key}",
                                       lambda node=node, key=key: node.get(f"/kv/{key}") == key.encode())
        say(f"{self.nodes} have {counts} partitions, protocol {protocol} and all {len(self._keys)} entries")


def new_nodes_join_old_cluster(trial: Trial) -> None:
    trial.start_alone("old")
    trial.join_by_seed("new")
    trial.check(OLD_PROTOCOL, OLD_PARTITIONS)
    trial.join_with_entries("new")
    trial.check(OLD_PROTOCOL, OLD_PARTITIONS)


def old_nodes_join_new_cluster(trial: Trial) -> None:
    trial.start_alone("new", KEEP)
    trial.join_by_seed("old")
    trial.check(OLD_PROTOCOL, NEW_PARTITIONS)
    trial.join_with_entries("old")
    trial.check(OLD_PROTOCOL, NEW_PARTITIONS)


def bootstrap(trial: Trial, versions: tuple[str, ...], *new_options: str) -> None:
    ports = free_ports(len(versions))
    for version, port in zip(versions, ports, strict=True):
        options = new_options if version == "new" else ()
        trial.launch(version, port, join_option(ports), f"--expect={len(ports)}", *options)
    trial.wait_until_safe()
    trial.write(trial.nodes[0])


def both_releases_bootstrap(trial: Trial) -> None:
    """The node that proposes the first map decides the number."""
    bootstrap(trial, ("old", "new", "new"), KEEP)
    trial.check(OLD_PROTOCOL, OLD_PARTITIONS, NEW_PARTITIONS)


def new_nodes_bootstrap(trial: Trial) -> None:
    bootstrap(trial, ("new", "new", "new"))
    trial.check(NEWEST_PROTOCOL, NEW_PARTITIONS)


def upgrade_and_go_back(trial: Trial) -> None:
    node = trial.start_alone("old")
    for version in "new", "old":
        trial.restart(node, version)
        trial.check(OLD_PROTOCOL, OLD_PARTITIONS)
        trial.write(node)
    reserve_bytes = sum(file.stat().st_size for file in node.data_directory.glob("reserve.*"))
    require(reserve_bytes <= OLD_RESERVE_BYTES, f"the old release keeps a reserve of {reserve_bytes} bytes")


def go_back_with_new_directory(trial: Trial) -> None:
    node = trial.start_alone("new", KEEP)
    trial.restart(node, "old")
    trial.check(OLD_PROTOCOL, NEW_PARTITIONS)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "new_dhtd":
        parser.add_argument(name)
    parser.add_argument("storage", choices=["memory", "disk"])
    arguments = parser.parse_args()
    programs = both_programs(arguments.old_dhtd, arguments.new_dhtd)
    on_disk = arguments.storage == "disk"
    cases = [new_nodes_join_old_cluster, old_nodes_join_new_cluster, both_releases_bootstrap, new_nodes_bootstrap]
    for case in cases + ([upgrade_and_go_back, go_back_with_new_directory] if on_disk else []):
        say(case.__name__.replace("_", " "))
        with Servers(programs["new"], wrapper=("setpriv", "--pdeathsig=KILL")) as servers:
            case(Trial(servers, programs, on_disk))


if __name__ == "__main__":
    main()
