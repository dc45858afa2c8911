"""Starts dhtd nodes and other servers, by default on free ports of 127.0.0.1.

    with Servers(dhtd) as servers:
        redis = servers.start_redis()                        # redis.port
        node = servers.start_node("--redis-exec=one-slot")   # node.port, node.redis_port, node.cluster_port
        a, b, c = servers.start_cluster(3)

The end of the block kills all servers. The test fails if a server has ended by itself or has logged a defect.
"""
import contextlib
import json
import pathlib
import re
import shutil
import tempfile

from . import HOST, PATIENCE, free_port, free_ports, is_listening, require, wait_for
from .clients import HttpClient, request
from .metrics import Page
from .process import Process
from .resp import Connection


def join_option(ports, host=HOST):
    return "--join=" + ",".join(f"{host}:{port}" for port in ports)


class Node(Process):
    """A dhtd across its restarts. If `host` is None, the node gets no --host.

    `access` has the default options of its clients, such as `token` and `tls`. `excused` has the exceptions that get()
    takes for an outage.
    """

    def __init__(self, name, directory, port, program, options, host=HOST, access=None, excused=OSError, **settings):
        super().__init__(name, directory, port, **settings)
        self.program = program
        self.options = [*options, f"--name={name}", f"--port={port}", *([f"--host={host}"] if host else [])]
        self.host = host or "localhost"
        self.address = f"{self.host}:{port}"
        self.data_directory = directory / name
        self.access = access or {}
        self._excused = excused

    def add_redis_ports(self):
        self.redis_port, self.cluster_port = free_port(), free_port()
        self.ports = (self.port, self.redis_port, self.cluster_port)
        self.options += [f"--redis-port={self.redis_port}", f"--redis-cluster-port={self.cluster_port}"]

    def start(self, *options, program=None):
        """`options` count for this start only. Another program stays."""
        self.program = program or self.program
        return self.launch([self.program, *self.options, *options])

    def client_options(self, **options):
        return {"port": self.port, "host": self.host, "timeout": PATIENCE} | self.access | options

    def http(self, **options):
        return HttpClient(**self.client_options(**options))

    def redis(self, **options):
        return Connection(**self.client_options(**options))

    def request(self, *arguments, **options):
        return request(*arguments, **self.client_options(**options))

    def get(self, path):
        """The body, or None if the key is absent or the node is unavailable."""
        answer = self.request("GET", path, excused=self._excused)
        require(answer.status in (None, 200, 404, 503, 504), f"GET {path} at {self} gets {answer.status}")
        return answer.body if answer.status == 200 else None

    def metrics(self):
        answer = self.request("GET", "/metrics")
        require(answer.status == 200, f"{self} answers /metrics with {answer}")
        return Page(answer.body.decode())

    def metric(self, name, **labels):
        return self.metrics().sum(name, **labels)

    def wait_for_metric(self, name, value, **labels):
        wait_for(f"{name} {labels} of {self} is {value}", lambda: self.metric(name, **labels) == value)

    def members(self):
        return sorted(member["name"] for member in self.status()["members"])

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


class Servers(contextlib.ExitStack):
    """Owns the servers of one test, and a new directory in `parent`. A failure prints the ends of their logs.

    The logs are kept in the directory `logs`, if there is one. `settings` has the defaults for each Process.
    """

    def __init__(self, dhtd, parent=None, logs=None, patience=PATIENCE, **settings):
        super().__init__()
        self.dhtd = dhtd
        self.patience = patience
        self.settings = settings
        self.all = []
        self.directory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir=parent)))
        self.push(lambda failure, *_: print(self.log_ends(), flush=True) if failure else None)
        self.callback(self._end, logs)

    @property
    def running(self):
        return [server for server in self.all if server.must_run]

    def launch(self, name, command, port=None, **settings):
        """Starts any program."""
        self.all.append(Process(name, self.directory, port, **self.settings | settings))
        return self.all[-1].launch(command)

    def start_redis(self, *options, program="redis-server"):
        port = free_port()
        command = [program, "--bind", HOST, "--port", port, "--save", "", "--dir", self.directory, *options]
        return self.wait_until_listening(self.launch(f"redis-{len(self.all)}", command, port))

    def start_etcd(self, count, relays=None):
        """Returns the ports for clients. The members connect to the keys of `relays`, and listen on its values."""
        ports = free_ports(count)
        relays = relays or {port: port for port in free_ports(count)}
        peers = {f"etcd-{number}": f"http://{HOST}:{port}" for number, port in enumerate(relays)}
        for port, (name, peer), listened in zip(ports, peers.items(), relays.values(), strict=True):
            url = f"http://{HOST}:{port}"
            self.launch(name, ["etcd", "--name", name, "--data-dir", self.directory / name, "--listen-client-urls", url,
                               "--advertise-client-urls", url, "--listen-peer-urls", f"http://{HOST}:{listened}",
                               "--initial-advertise-peer-urls", peer,
                               "--initial-cluster", ",".join(map("=".join, peers.items()))], port)
        self.wait_for("etcd is healthy", lambda: all(
            b"true" in request("GET", "/health", port=port, excused=OSError).body for port in ports))
        return ports

    def add_node(self, name, port, *options, join=None, on_disk=False, **settings):
        """Returns a node that is not started yet. It will join the cluster of the node `join`."""
        node = Node(name, self.directory, port, self.dhtd, options, **self.settings | settings)
        node.options += [f"--join={join.address}"] if join else []
        node.options += [f"--data-dir={node.data_directory}"] if on_disk else []
        self.all.append(node)
        return node

    def launch_node(self, name, port, *options, **settings):
        """Returns a node with ports for Redis clients. It may not be ready yet."""
        node = self.add_node(name, port, *options, **settings)
        node.add_redis_ports()
        return node.start()

    def start_node(self, *options, name=None, port=None, **settings):
        """Returns a ready node."""
        node = self.launch_node(name or f"node-{len(self.all)}", port or free_port(), *options, **settings)
        self.wait_for(f"{node.name} is ready", node.is_ready)
        return node

    def start_cluster(self, count, *options, **settings):
        first = self.start_node(*options, **settings)
        nodes = [first, *(self.start_node(*options, join=first, **settings) for _ in range(count - 1))]
        self.wait_until_safe(nodes)
        return nodes

    def wait_until_listening(self, server):
        self.wait_for(f"{server} listens", lambda: is_listening(server.port), pause=0.005)
        return server

    def wait_until_safe(self, nodes, pause=0.05):
        self.wait_for(f"{[node.name for node in nodes]} are the members and have all copies",
                      lambda: all(node.is_safe_with(nodes) for node in nodes), pause)

    def wait_for_log(self, server, text, times=1):
        """A thread writes the log, so a line may come after the answer that has caused it. `text` may be a Pattern."""
        pattern = text if isinstance(text, re.Pattern) else re.compile(re.escape(text))
        try:
            self.wait_for(f"{server} logs {text!r}", lambda: len(pattern.findall(server.log())) >= times)
        except SystemExit as failure:
            raise SystemExit(f"{failure}\n{self.log_ends()}") from None

    def wait_for(self, what, condition, pause=0.05):
        return wait_for(what, lambda: condition() or self.check(), self.patience, pause)

    def check(self):
        for server in self.all:
            server.check()

    def log_ends(self):
        return "\n".join(line for server in self.all for line in (f"--- {server}", *server.log().splitlines()[-60:]))

    def _end(self, logs):
        for server in self.all:
            server.kill()
        if logs:
            logs.mkdir(parents=True, exist_ok=True)
            for server in self.all:
                shutil.copy(server.log_path, logs)
        self.check()
