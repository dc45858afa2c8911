"""Three permanent nodes, and guest nodes that join and go away again, one at a time."""
import itertools
import json
import time

from harness import free_port, nodes
from connections import UNAVAILABLE, HttpConnection
from credentials import Credentials
from harness import HOST, PATIENCE, require

# Examples and benchmarks have fixed ports up to this one.
LAST_FIXED_PORT = 20000


class SecureNode(nodes.Server):
    is_safe_with = nodes.Node.is_safe_with

    def __init__(self, name, command, credentials, directory):
        self.credentials = credentials
        port = next(port for port in iter(free_port, None) if port > LAST_FIXED_PORT)
        options = [f"--name={name}", f"--host={HOST}", f"--port={port}", "--lease=2000", "--threads=2", "--slow=1s"]
        super().__init__(name, port, [*command, *options, *credentials.options], directory)

    def operate(self, method, path, expected=(200,)):
        with HttpConnection(self, "admin") as connection:
            return connection.request(method, path, expected=expected)

    def status(self):
        body = self.operate("GET", "/dht/status") if self.is_listening() else UNAVAILABLE
        return {} if body is UNAVAILABLE else json.loads(body)

    def credential_changes(self):
        return self.log().count("now using the changed")


class Cluster:
    """One thread changes the cluster. Other threads may read `permanent` and `is_at_rest`."""

    def __init__(self, dhtd, directory):
        self._dhtd = dhtd
        self._directory = directory
        self._credentials = Credentials(dhtd, directory)
        self._rotation = self._credentials.rotate_forever()
        self._running = []
        self.permanent = []
        # True while the permanent nodes are the only members, and have all copies.
        self.is_at_rest = False

    def start(self):
        for name in "abc":
            self.permanent.append(self._join(name))

    def close(self):
        for node in self._running:
            node.kill()

    def change_forever(self):
        """Yields after each change of the members, with the kind of the change."""
        departures = [("kills", SecureNode.kill), ("leaves", self._leave), ("kills", SecureNode.kill),
                      ("leaves", SecureNode.stop)]
        for number, (kind, depart) in enumerate(itertools.cycle(departures)):
            self.is_at_rest = False
            guest = self._join(f"guest-{number}")
            yield "joins"
            self._wait_until_safe()
            depart(guest)
            guest.check()
            self._running.remove(guest)
            self._wait_until_safe()
            self._wait_for(f"{guest.name} is forgotten", lambda: self._try_to_forget(guest))
            self.is_at_rest = True
            yield kind

    def rotate_credentials(self):
        """Takes the next step of the rotation."""
        before = {node: node.credential_changes() for node in self._running}
        changes = next(self._rotation)
        self._wait_for("all nodes use the changed files",
                       lambda: all(node.credential_changes() >= count + changes for node, count in before.items()))

    def stop(self):
        for node in reversed(self._running):
            node.stop()
            node.check()

    def _join(self, name):
        join = [f"--join={HOST}:{self.permanent[0].port}"] if self.permanent else []
        node = SecureNode(name, [self._dhtd, *join], self._credentials, self._directory)
        self._running.append(node)
        self._wait_until_safe()
        return node

    def _leave(self, guest):
        self._wait_for(f"{guest.name} has left", lambda: guest.operate("POST", "/dht/leave") is not UNAVAILABLE)
        guest.stop()

    def _try_to_forget(self, guest):
        """True if the guest is no longer listed. A killed node stays a member until an operator removes it."""
        node = self.permanent[0]
        if all(member["name"] != guest.name for member in node.status()["members"]):
            return True
        node.operate("POST", f"/dht/forget?name={guest.name}", expected=(200, 404, 409))
        return False

    def _wait_until_safe(self):
        self._wait_for(f"{[node.name for node in self._running]} are the members and have all copies",
                       lambda: all(node.is_safe_with(self._running) for node in self._running))

    def _wait_for(self, what, condition):
        give_up = time.monotonic() + PATIENCE
        while not condition():
            for node in self._running:
                node.check()
            require(time.monotonic() < give_up, f"not within {PATIENCE} s: {what}")
            time.sleep(0.5)
