#!/usr/bin/env python3
"""Restarts three dhtd nodes behind HAProxy, one after the other, while clients use them.

Usage: rolling_restart.py DHTD memory|disk

Fails if a request failed, a lock was granted twice, or an acknowledged write is missing or old. Then the output says
which request it was, what the answer was, and which node was being restarted.
"""
import http.client
import os
import pathlib
import random
import signal
import sys
import tempfile
import threading
import time

from harness import free_ports, require, wait_for
from harness.process import launch
from support import RECIPES, Credentials, get

# The ports in examples/deploy/haproxy.cfg. The test replaces them by free ones.
PROXY_PORT = 9000
NODE_PORTS = {"a": 9001, "b": 9002, "c": 9003}

WRITERS = 4
KEYS_OF_A_WRITER = 25
LOCKS = 5
LOCK_USERS = 3
# Each client waits between its requests, so that the machine is not the limit.
PAUSE = 0.002

START = time.monotonic()


def log(text):
    print(f"{time.monotonic() - START:7.3f} s  {text}", flush=True)


class Node:

    def __init__(self, name, port, command, log_path, credentials):
        self.credentials = credentials
        self.name = name
        self.port = port
        self.command = command
        self.log_path = log_path
        self.process = None

    def start(self):
        self.process = launch(self.command, self.log_path, self.credentials.environment)

    def stop(self):
        self.process.send_signal(signal.SIGTERM)
        code = self.process.wait(timeout=70)
        if code != 0:
            raise RuntimeError(f"node {self.name} ended with exit code {code}")

    def wait_until(self, state, path):
        wait_for(f"node {self.name} is {state}",
                 lambda: get("localhost", self.port, path, login=self.credentials.login("MONITOR"))[0] == 200)


class Client(threading.Thread):
    """A client with one connection at a time. At random it closes its connection and opens a new one."""

    def __init__(self, name, port, login, stopped):
        super().__init__(name=name, daemon=True)
        self.connection = http.client.HTTPSConnection("localhost", port, timeout=30, context=login.context)
        self.login = login
        self.stopped = stopped
        self.requests = 0
        self.slowest = 0.0
        self.failures = []

    def run(self):
        while not self.stopped.is_set():
            self.step()
            if random.random() < 0.1:
                self.connection.close()
            time.sleep(PAUSE)

    def send(self, method, key, body=None, headers=None, expected=(200,)):
        """Returns the status, the entity tag and the body; the status is None if there was no answer."""
        begin = time.monotonic()
        self.requests += 1
        try:
            self.connection.request(method, f"/db/{key}", body, self.login.headers | (headers or {}))
            response = self.connection.getresponse()
            answer = response.status, response.getheader("ETag"), response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.connection.close()
            answer = None, None, repr(error)
        took = time.monotonic() - begin
        self.slowest = max(self.slowest, took)
        if answer[0] not in expected:
            self.fail(f"{method} {key} {headers or ''}: {answer[0]} {answer[2]} after {took * 1000:.0f} ms")
        return answer

    def fail(self, text):
        self.failures.append(text)
        log(f"FAILED: {self.name}: {text}")


class Writer(Client):
    """Writes increasing numbers to keys of its own, and reads them back."""

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.acknowledged = {}
        self.number = 0

    def step(self):
        self.number += 1
        key = f"{self.name}-{self.number % KEYS_OF_A_WRITER}"
        if self.send("PUT", key, str(self.number))[0] == 200:
            self.acknowledged[key] = self.number
        self.check(random.choice(list(self.acknowledged) or [key]))

    def check(self, key):
        status, _, value = self.send("GET", key)
        acknowledged = self.acknowledged.get(key, 0)
        if status == 200 and int(value or 0) < acknowledged:
            self.fail(f"{key} is '{value}', but '{acknowledged}' was acknowledged")


class LockUser(Client):
    """Takes a lock by creating its key, and releases it by deleting what it has created."""

    holders = {}
    holders_mutex = threading.Lock()

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.taken = 0

    def step(self):
        lock = f"lock-{random.randrange(LOCKS)}"
        status, tag, _ = self.send("PUT", lock, self.name, {"If-None-Match": "*"}, expected=(200, 412))
        if status != 200:
            return
        self.taken += 1
        with self.holders_mutex:
            other = self.holders.setdefault(lock, self.name)
        if other != self.name:
            self.fail(f"{lock} was granted, but {other} has it")
            return
        time.sleep(PAUSE)
        with self.holders_mutex:
            del self.holders[lock]
        self.send("DELETE", lock, headers={"If-Match": tag})


def restart_all(nodes):
    for node in nodes:
        node.wait_until("safe to stop", "/dht/safe-to-stop")
        log(f"stopping {node.name}")
        node.stop()
        log(f"starting {node.name} again")
        node.start()
        node.wait_until("ready", "/readyz")
        log(f"{node.name} is ready")


def prepare(dhtd, credentials, on_disk, directory):
    """Returns the nodes, and HAProxy's port and configuration: the recipe with free ports."""
    proxy_port, *node_ports = free_ports(1 + len(NODE_PORTS))
    peers = ",".join(f"localhost:{port}" for port in node_ports)
    config = (RECIPES / "haproxy.cfg").read_text(encoding="utf-8").replace(f":{PROXY_PORT}", f":{proxy_port}")
    nodes = []
    for (name, recipe_port), port in zip(NODE_PORTS.items(), node_ports):
        config = config.replace(f":{recipe_port}", f":{port}")
        command = [dhtd, "--name", name, "--port", str(port), "--join", peers]
        if on_disk:
            command += ["--data-dir", str(directory / name)]
        nodes.append(Node(name, port, command, directory / f"{name}.log", credentials))
    config_path = directory / "haproxy.cfg"
    config_path.write_text(config, encoding="utf-8")
    return nodes, proxy_port, config_path


def use_while_restarting(nodes, proxy_port, login):
    """Returns the number of failures that the clients saw."""
    stopped = threading.Event()
    writers = [Writer(f"writer-{i}", proxy_port, login, stopped) for i in range(WRITERS)]
    users = [LockUser(f"user-{i}", proxy_port, login, stopped) for i in range(LOCK_USERS)]
    clients = writers + users
    for client in clients:
        client.start()
    time.sleep(0.5)
    restart_all(nodes)
    time.sleep(0.5)
    stopped.set()
    for client in clients:
        client.join()

    for writer in writers:
        for key in writer.acknowledged:
            writer.check(key)
    for i in range(LOCKS):
        _, tag, holder = users[0].send("GET", f"lock-{i}")
        if tag:
            users[0].fail(f"lock-{i} was never released: {holder} was not told that it had the lock")
    log(f"{sum(client.requests for client in clients)} requests, {sum(user.taken for user in users)} locks taken; "
        f"the slowest request took {max(client.slowest for client in clients) * 1000:.0f} ms")
    return sum(len(client.failures) for client in clients)


def check_access(proxy_port, credentials):
    """HAProxy shares its connections to the nodes. No client may get the rights of an earlier client."""
    for token, expected in [("APP", 200), ("MONITOR", 403), (None, 401)]:
        for _ in NODE_PORTS:
            answer = get("localhost", proxy_port, "/db/key", "PUT", "value", credentials.login(token))
            require(answer[0] == expected, f"a write with the token {token} gets {answer}")


def run(dhtd, on_disk, directory):
    credentials = Credentials("haproxy.cfg", dhtd, directory)
    login = credentials.login("APP")
    nodes, proxy_port, config_path = prepare(dhtd, credentials, on_disk, directory)
    proxy = None
    try:
        for node in nodes:
            node.start()
        for node in nodes:
            node.wait_until("safe to stop", "/dht/safe-to-stop")
        proxy = launch(["haproxy", "-db", "-f", config_path], directory / "haproxy.log", credentials.environment)
        wait_for("HAProxy answers", lambda: get("localhost", proxy_port, "/readyz", login=login)[0] == 200)
        check_access(proxy_port, credentials)
        return use_while_restarting(nodes, proxy_port, login)
    finally:
        for process in [proxy, *(node.process for node in nodes)]:
            if process is not None:
                process.kill()
                process.wait()


def main():
    if len(sys.argv) != 3 or sys.argv[2] not in ("memory", "disk"):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory() as directory:
        directory = pathlib.Path(directory)
        failures = 1
        try:
            failures = run(sys.argv[1], sys.argv[2] == "disk", directory)
        finally:
            if failures:
                for path in sorted(directory.glob("*.log")):
                    print(f"--- {path.name}\n{path.read_text(encoding='utf-8', errors='replace')}", end="")
    sys.exit(f"{failures} failures" if failures else 0)


if __name__ == "__main__":
    os.environ["no_proxy"] = "*"
    main()
