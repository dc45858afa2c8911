"""Three permanent nodes, and guest nodes that join and go away again, one at a time."""
import itertools

from connections import UNAVAILABLE, HttpConnection
from credentials import Credentials
from harness import free_port
from harness.nodes import Node

# Examples and benchmarks have fixed ports up to this one.
LAST_FIXED_PORT = 20000
POLL_PAUSE = 0.5


def post(node, path, expected=(200,)):
    with HttpConnection(node, "admin") as connection:
        return connection.request("POST", path, expected=expected)


def credential_changes(node):
    return node.log().count("now using the changed")


class Churn:
    """One thread changes the cluster. Other threads may read `permanent` and `is_at_rest`."""

    def __init__(self, servers):
        self._servers = servers
        self._credentials = Credentials(servers.dhtd, servers.directory)
        self._rotation = self._credentials.rotate_forever()
        self.permanent = []
        # True while the permanent nodes are the only members, and have all copies.
        self.is_at_rest = False

    def start(self):
        for name in "abc":
            self.permanent.append(self._join(name))

    def change_forever(self):
        """Yields after each change of the members, with the kind of the change."""
        departures = [("kills", Node.kill), ("leaves", self._leave), ("kills", Node.kill), ("leaves", Node.stop)]
        for number, (kind, depart) in enumerate(itertools.cycle(departures)):
            self.is_at_rest = False
            guest = self._join(f"guest-{number}")
            yield "joins"
            self._wait_until_safe()
            depart(guest)
            guest.check()
            self._wait_until_safe()
            self._wait_for(f"{guest.name} is forgotten", lambda: self._try_to_forget(guest))
            self.is_at_rest = True
            yield kind

    def rotate_credentials(self):
        """Takes the next step of the rotation."""
        before = {node: credential_changes(node) for node in self._servers.running}
        changes = next(self._rotation)
        self._wait_for("all nodes use the changed files",
                       lambda: all(credential_changes(node) >= count + changes for node, count in before.items()))

    def stop(self):
        for node in reversed(self._servers.running):
            node.stop()
            node.check()

    def _join(self, name):
        port = next(port for port in iter(free_port, None) if port > LAST_FIXED_PORT)
        node = self._servers.add_node(name, port, "--lease=2000", "--threads=2", "--slow=1s",
                                      *self._credentials.options, join=self.permanent[0] if self.permanent else None,
                                      access=self._credentials.access, excused=ConnectionRefusedError).start()
        node.credentials = self._credentials
        self._wait_until_safe()
        return node

    def _leave(self, guest):
        self._wait_for(f"{guest.name} has left", lambda: post(guest, "/dht/leave") is not UNAVAILABLE)
        guest.stop()

    def _try_to_forget(self, guest):
        """True if the guest is no longer listed. A killed node stays a member until an operator removes it."""
        node = self.permanent[0]
        if guest.name not in node.members():
            return True
        post(node, f"/dht/forget?name={guest.name}", expected=(200, 404, 409))
        return False

    def _wait_until_safe(self):
        self._servers.wait_until_safe(self._servers.running, POLL_PAUSE)

    def _wait_for(self, what, condition):
        self._servers.wait_for(what, condition, POLL_PAUSE)
