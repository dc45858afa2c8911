#!/usr/bin/env python3
"""Restarts three dhtd nodes behind HAProxy, one after the other, while clients use them.

Usage: rolling_restart.py DHTD memory|disk

Fails if a request failed, a lock was granted twice, or an acknowledged write is missing or old. Then the output says
which request it was, what the answer was, and which node was being restarted.
"""
import http.client
import os
import random
import sys
import threading
import time

from harness import free_ports, require, say, wait_for
from harness.nodes import join_option
from harness.workers import Workers
from support import RECIPES, get, protected_servers

# The ports in examples/deploy/haproxy.cfg. The test replaces them by free ones.
PROXY_PORT = 9000
NODE_PORTS = {"a": 9001, "b": 9002, "c": 9003}

WRITERS = 4
KEYS_OF_A_WRITER = 25
LOCKS = 5
LOCK_USERS = 3
# Each client waits between its requests, so that the machine is not the limit.
PAUSE = 0.002


class Client:
    """A client with one connection at a time. At random it closes its connection and opens a new one."""

    def __init__(self, name, port, login):
        self.name = name
        self.connection = http.client.HTTPSConnection("localhost", port, timeout=30, context=login["tls"])
        self.headers = {"Authorization": f"Bearer {login['token']}"}
        self.requests = 0
        self.slowest = 0.0
        self.failures = []

    def take_turn(self):
        self.step()
        if random.random() < 0.1:
            self.connection.close()

    def send(self, method, key, body=None, headers=None, expected=(200,)):
        """Returns the status, the entity tag and the body; the status is None if there was no answer."""
        begin = time.monotonic()
        self.requests += 1
        try:
            self.connection.request(method, f"/db/{key}", body, self.headers | (headers or {}))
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
        say(f"FAILED: {self.name}: {text}")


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


def wait_until_safe_to_stop(node):
    wait_for(f"{node} is safe to stop", lambda: node.get("/dht/safe-to-stop"))


def restart_all(nodes):
    for node in nodes:
        wait_until_safe_to_stop(node)
        say(f"stopping {node.name}")
        node.stop(seconds=70)
        say(f"starting {node.name} again")
        node.start()
        wait_for(f"{node} is ready", node.is_ready)
        say(f"{node.name} is ready")


def start_haproxy(servers, name, config):
    path = servers.directory / f"{name}.cfg"
    path.write_text(config, encoding="utf-8")
    return servers.launch(name, ["haproxy", "-db", "-f", path])


def start_recipe(servers, credentials, *options, on_disk=False):
    """Returns the nodes, and HAProxy's port and configuration: the recipe with free ports."""
    proxy_port, *node_ports = free_ports(1 + len(NODE_PORTS))
    config = (RECIPES / "haproxy.cfg").read_text(encoding="utf-8").replace(f":{PROXY_PORT}", f":{proxy_port}")
    nodes = []
    for (name, recipe_port), port in zip(NODE_PORTS.items(), node_ports):
        config = config.replace(f":{recipe_port}", f":{port}")
        nodes.append(servers.add_node(name, port, join_option(node_ports, "localhost"), *options, host=None,
                                      on_disk=on_disk, access=credentials.login("MONITOR")).start())
    for node in nodes:
        wait_until_safe_to_stop(node)
    start_haproxy(servers, "haproxy", config)
    return nodes, proxy_port, config


def use_while_restarting(nodes, proxy_port, login):
    """Returns the number of failures that the clients saw."""
    workers = Workers()
    writers = [Writer(f"writer-{i}", proxy_port, login) for i in range(WRITERS)]
    users = [LockUser(f"user-{i}", proxy_port, login) for i in range(LOCK_USERS)]
    clients = writers + users
    for client in clients:
        workers.repeat(PAUSE, client.take_turn)
    time.sleep(0.5)
    restart_all(nodes)
    time.sleep(0.5)
    workers.stop()
    require(not workers.errors, workers.errors)

    for writer in writers:
        for key in writer.acknowledged:
            writer.check(key)
    for i in range(LOCKS):
        _, tag, holder = users[0].send("GET", f"lock-{i}")
        if tag:
            users[0].fail(f"lock-{i} was never released: {holder} was not told that it had the lock")
    say(f"{sum(client.requests for client in clients)} requests, {sum(user.taken for user in users)} locks taken; "
        f"the slowest request took {max(client.slowest for client in clients) * 1000:.0f} ms")
    return sum(len(client.failures) for client in clients)


def check_access(proxy_port, credentials):
    """HAProxy shares its connections to the nodes. No client may get the rights of an earlier client."""
    for token, expected in [("APP", 200), ("MONITOR", 403), (None, 401)]:
        for _ in NODE_PORTS:
            answer = get("localhost", proxy_port, "/db/key", "PUT", "value", credentials.login(token))
            require(answer[0] == expected, f"a write with the token {token} gets {answer}")


def main():
    if len(sys.argv) != 3 or sys.argv[2] not in ("memory", "disk"):
        sys.exit(__doc__)
    with protected_servers(sys.argv[1]) as (servers, credentials):
        login = credentials.login("APP")
        nodes, proxy_port, _ = start_recipe(servers, credentials, on_disk=sys.argv[2] == "disk")
        wait_for("HAProxy answers", lambda: get("localhost", proxy_port, "/readyz", login=login)[0] == 200)
        check_access(proxy_port, credentials)
        failures = use_while_restarting(nodes, proxy_port, login)
        require(not failures, f"{failures} failures")


if __name__ == "__main__":
    os.environ["no_proxy"] = "*"
    main()
