"""Starts dhtd nodes and redis-server on free ports of 127.0.0.1.

    with Servers(dhtd) as servers:
        redis = servers.start_redis()                        # redis.port
        node = servers.start_node("--redis-exec=one-slot")   # node.port, node.redis_port, node.cluster_port
        a, b, c = servers.start_cluster(3)

The end of the block kills all servers. The test fails if a server has ended by itself or has logged a defect.
"""
import contextlib
import http.client
import json
import pathlib
import random
import socket
import subprocess
import tempfile
import time

HOST = "127.0.0.1"
# Seconds until a wait fails. Only a failing test waits so long.
PATIENCE = 90
SIGNS_OF_DEFECTS = ("runtime error:", "Sanitizer", "invariant broken")

_given_ports = set()


def require(condition, text):
    if not condition:
        raise SystemExit(f"FAILED: {text}")


def free_port():
    """A free port below the range from which the system takes the ports of outgoing connections."""
    while True:
        port = random.randrange(10000, 32000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port))
            if port not in _given_ports:
                _given_ports.add(port)
                return port


class Server:
    """A process that listens on a port and writes a log."""

    def __init__(self, name, port, command, directory):
        self.name = name
        self.port = port
        self._log_path = directory / f"{name}.log"
        self._must_run = True
        with open(self._log_path, "wb") as log:
            self.process = subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)

    def log(self):
        return self._log_path.read_text(encoding="utf-8", errors="replace")

    def is_listening(self):
        with socket.socket() as probe:
            return probe.connect_ex((HOST, self.port)) == 0

    def stop(self):
        """Sends SIGTERM and waits for a clean end."""
        self.check()
        self._must_run = False
        self.process.terminate()
        code = self.process.wait(PATIENCE)
        require(code == 0, f"{self.name} ended with exit code {code} after SIGTERM")

    def kill(self):
        if self.process.poll() is None:
            self._must_run = False
            self.process.kill()
            self.process.wait()

    def check(self):
        log = self.log()
        require(not any(sign in log for sign in SIGNS_OF_DEFECTS), f"{self.name} has logged a defect")
        code = self.process.poll()
        require(code is None or not self._must_run, f"{self.name} ended by itself with exit code {code}")


class Node(Server):

    def __init__(self, name, port, command, directory, host=HOST):
        self.host = host
        self.redis_port = free_port()
        self.cluster_port = free_port()
        options = [f"--name={name}", f"--host={host}", f"--port={port}", f"--redis-port={self.redis_port}",
                   f"--redis-cluster-port={self.cluster_port}"]
        super().__init__(name, port, [*command, *options], directory)

    def get(self, path):
        """The body of the answer to an HTTP request, or None unless the status is 200."""
        with contextlib.closing(http.client.HTTPConnection(self.host, self.port, timeout=PATIENCE)) as connection:
            try:
                connection.request("GET", path)
                response = connection.getresponse()
                return response.read() if response.status == 200 else None
            except OSError:
                return None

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

    def start_redis(self, *options):
        port = free_port()
        command = ["redis-server", "--bind", HOST, "--port", port, "--save", "", "--dir", self.directory, *options]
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
        give_up = time.monotonic() + PATIENCE
        while not condition():
            self.check()
            require(time.monotonic() < give_up, f"not within {PATIENCE} s: {what}")
            time.sleep(0.05)

    def check(self):
        for server in self._servers:
            server.check()

    def _print_logs(self):
        for server in self._servers:
            print(f"--- {server.name}", *server.log().splitlines()[-60:], sep="\n", flush=True)
