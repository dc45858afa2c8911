"""Starts dhtd nodes and redis-server on free ports of 127.0.0.1.

    with Servers(dhtd) as servers:
        redis = servers.start_redis()                        # redis.port
        node = servers.start_node("--redis-exec=one-slot")   # node.port, node.redis_port, node.cluster_port
        a, b, c = servers.start_cluster(3)

The end of the block kills all servers. The test fails if a server has ended by itself or has logged a defect.
"""
import json
import pathlib
import socket
import tempfile

from . import HOST, free_port, http_get, wait_for
from .process import Process


class Server(Process):
    """A started process that listens on a port."""

    def __init__(self, name, port, command, directory):
        super().__init__(name, directory)
        self.port = port
        self.log_path.write_bytes(b"")
        self.launch(command)

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0


class Node(Server):

    def __init__(self, name, port, command, directory, host=HOST):
        self.host = host
        self.redis_port = free_port()
        self.cluster_port = free_port()
        options = [f"--name={name}", f"--host={host}", f"--port={port}", f"--redis-port={self.redis_port}",
                   f"--redis-cluster-port={self.cluster_port}"]
        super().__init__(name, port, [*command, *options], directory)

    def get(self, path):
        return http_get(self.port, path, self.host)

    def status(self):
        return json.loads(self.get("/dht/status") or "{}")

    def is_ready(self):
        return self.get("/readyz") is not None

    def is_safe_with(self, nodes):
        """True if exactly `nodes` are the living members, no partition moves, and every entry has all its copies.

        /dht/safe-to-stop does not tell this: it refuses on a single node, and as long as a killed member is listed.
        """
        status = self.status()
        if not status.get("ready") or status["operations"]:
            return False
        states = {member["name"]: member["state"] for member in status["members"] if member["state"] != "down"}
        partitions = status["partitions"]
        has_copies = partitions["under_replicated"] == 0 or len(nodes) < status["replicas"]
        return (states == {node.name: "active" for node in nodes} and has_copies
                and partitions["moving"] == partitions["unserved"] == 0)


class Servers:
    """Owns the servers of one test. A failure prints the ends of their logs."""

    def __init__(self, dhtd):
        self._dhtd = dhtd
        self._servers = []
        self._temporary = tempfile.TemporaryDirectory()
        self.directory = pathlib.Path(self._temporary.name)

    def __enter__(self):
        return self

    def __exit__(self, failure, *_):
        with self._temporary:
            for server in self._servers:
                server.kill()
            has_passed = False
            try:
                self.check()
                has_passed = failure is None
            finally:
                if not has_passed:
                    self._print_logs()

    def start_redis(self, *options, program="redis-server"):
        port = free_port()
        command = [program, "--bind", HOST, "--port", port, "--save", "", "--dir", self.directory, *options]
        redis = Server(f"redis-{len(self._servers)}", port, command, self.directory)
        self._servers.append(redis)
        self.wait_for(f"{redis.name} listens", redis.is_listening)
        return redis

    def launch_node(self, name, port, *options, host=HOST):
        """Returns a node that may not be ready yet."""
        node = Node(name, port, [self._dhtd, *options], self.directory, host)
        self._servers.append(node)
        return node

    def start_node(self, *options, join=None, port=None):
        """Returns a ready node. The node joins the cluster of the node `join`, or founds a cluster."""
        joining = [f"--join={HOST}:{join.port}"] if join else []
        node = self.launch_node(f"node-{len(self._servers)}", port or free_port(), *options, *joining)
        self.wait_for(f"{node.name} is ready", node.is_ready)
        return node

    def start_cluster(self, count, *options):
        first = self.start_node(*options)
        nodes = [first, *(self.start_node(*options, join=first) for _ in range(count - 1))]
        self.wait_until_safe(nodes)
        return nodes

    def wait_until_safe(self, nodes):
        self.wait_for(f"{[node.name for node in nodes]} are the members and have all copies",
                      lambda: all(node.is_safe_with(nodes) for node in nodes))

    def wait_for(self, what, condition):
        wait_for(what, lambda: condition() or self.check())

    def check(self):
        for server in self._servers:
            server.check()

    def _print_logs(self):
        for server in self._servers:
            print(f"--- {server.name}", *server.log().splitlines()[-60:], sep="\n", flush=True)
