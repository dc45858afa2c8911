"""Blocks several clients of redis-server, of one dhtd node and of a cluster of three, and compares their replies.

    compare_blocking.py DHTD

The commands are those of blocking.txt. They run in RESP2 and RESP3.
"""
import contextlib
import itertools
import pathlib
import re
import sys

from command_table import read_sections
from compare_answers import NODE_OPTIONS, is_expected
from harness import require, wait_for
from harness.nodes import Servers
from harness.resp import Connection, encode

TABLE = pathlib.Path(__file__).with_name("blocking.txt")
FOREVER = b"FOREVER"
# The node of each connection.
PLACES = (0, 1, 1, 1, 2)


def with_timeout(words, timeout):
    return [timeout if word == FOREVER else word for word in words]


class Target:
    """A server or a cluster."""

    def __init__(self, servers, name, ports):
        self.name = name
        self._ports = [ports[place % len(ports)] for place in PLACES]
        self._observers = {port: servers.enter_context(Connection(port, timeout=20)) for port in ports}
        self._connections = []
        self._ids = []

    def run(self, case, protocol):
        """Returns the answer to each step."""
        require(self._observers[self._ports[0]].call("FLUSHALL") == "OK", f"FLUSHALL before {case.origin}")
        with contextlib.ExitStack() as stack:
            self._connections = [stack.enter_context(Connection(port, timeout=20)) for port in self._ports]
            self._ids = [connection.call("HELLO", protocol) and connection.call("CLIENT", "ID")
                         for connection in self._connections]
            answers = [self._answer(case, step) for step in case.steps]
        self._await_blocked(0, case.origin)
        return answers

    def _answer(self, case, step):
        connection = self._connections[step.connection]
        try:
            match step.words:
                case [b"!read"]:
                    return connection.read_raw()
                case [b"!send", *command]:
                    connection.send(encode(*command))
                case [b"!blocked"]:
                    return b"%d" % self._blocked()
                case [b"!close" | b"!reset" as how]:
                    with self._changing_blocked(-1, case.origin):
                        getattr(connection, how[1:].decode())()
                case [b"!kill", number]:
                    with self._changing_blocked(-1, case.origin):
                        return connection.raw("CLIENT", "KILL", "ID", self._ids[int(number) - 1])
                case command if FOREVER in command:
                    with self._changing_blocked(1, case.origin):
                        connection.send(encode(*with_timeout(command, 0)))
                    self._await_first_attempt(step)
                case command:
                    return connection.raw(*command)
        except TimeoutError:
            require(False, f"{case.origin}, {self.name}: no answer to {step.text}")
        return b""

    def _await_first_attempt(self, step):
        """dhtd counts a client as blocked before it has read the keys. A later copy of its command reads them, too."""
        if self.name != "Redis":
            timeout = 1 if step.words[0].startswith(b"X") else 0.001
            self._observers[self._ports[step.connection]].call(*with_timeout(step.words, timeout))

    def _blocked(self):
        return sum(int(re.search(rb"\nblocked_clients:(\d+)", observer.call("INFO", "clients"))[1])
                   for observer in self._observers.values())

    def _await_blocked(self, count, origin):
        wait_for(f"{origin}: {self.name} has {count} blocked clients", lambda: self._blocked() == count, pause=0.001)

    @contextlib.contextmanager
    def _changing_blocked(self, change, origin):
        before = self._blocked()
        yield
        self._await_blocked(before + change, origin)


def first_difference(case, expected, actual):
    for count, (step, redis, dhtd) in enumerate(zip(case.steps, expected, actual, strict=True), 1):
        if not is_expected(step, redis, dhtd):
            history = "; ".join(earlier.text for earlier in case.steps[:count])
            return f"{history}\n    Redis: {redis[:300]}\n    dhtd:  {dhtd[:300]}"
    return None


def check_key_limit(node):
    with node.redis() as client:
        require(client.call("BLPOP", *range(1024), 0.001) is None, "BLPOP of 1024 keys has failed")
        require("at most 1024 keys" in client.call("BLPOP", *range(1025), 0).text, "BLPOP has no limit of keys")


def main(dhtd):
    cases = list(itertools.chain(*read_sections(TABLE)))
    differences = 0
    with Servers(dhtd) as servers:
        # Redis looks for timeouts `hz` times a second.
        redis = Target(servers, "Redis", [servers.start_redis("--hz", 100).port])
        single = servers.start_node(*NODE_OPTIONS)
        cluster = servers.start_cluster(3, *NODE_OPTIONS)
        targets = [Target(servers, "one node", [single.redis_port]),
                   Target(servers, "cluster", [node.port for node in cluster])]
        for case, protocol in itertools.product(cases, (2, 3)):
            expected = redis.run(case, protocol)
            for target in targets:
                if difference := first_difference(case, expected, target.run(case, protocol)):
                    differences += 1
                    print(f"{case.origin}, {target.name}, RESP{protocol}: {difference}", flush=True)
        check_key_limit(cluster[0])
    require(not differences, f"{differences} differences between Redis and dhtd")
    print(f"{len(cases)} cases are as expected.")


if __name__ == "__main__":
    main(sys.argv[1])
