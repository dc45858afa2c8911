"""Several nodes in --server, and a further node under the authority of the others."""
import contextlib
import os
import socket
import socketserver
import subprocess
import threading
import unittest
from unittest import mock

from harness import HOST
from tool_case import BAD_USAGE, DHTD, NOWHERE, OUTCOME_UNKNOWN, UNAVAILABLE, ToolTest, address


def list_of(*nodes):
    return ",".join(map(address, nodes))


class LossyProxy(socketserver.ThreadingTCPServer):
    """Passes short requests on to a node. After any other method than GET it ends the connection without the answer."""
    daemon_threads = True
    passed_bytes = 0

    def __init__(self, node):
        super().__init__((HOST, 0), None)
        self.address = f"{HOST}:{self.server_address[1]}"
        self.changes = []  # for each one, the number of earlier requests on its connection
        self._port = node.port
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def finish_request(self, request, _client_address):
        with socket.create_connection((HOST, self._port)) as node, contextlib.suppress(ConnectionError):
            for earlier, message in enumerate(iter(lambda: request.recv(65536), b"")):
                node.sendall(message)
                answer = node.recv(65536)
                if not message.startswith(b"GET"):
                    self.changes.append(earlier)
                    request.sendall(answer[:self.passed_bytes])
                    return
                request.sendall(answer)


class ServersTest(ToolTest):

    def test_a_change_whose_answer_is_lost_is_sent_once(self):
        a, b = self.cluster(2)
        proxy = self.enterContext(LossyProxy(a))
        self.addCleanup(proxy.shutdown)
        for command in (["add", "count", "1"], ["put", "key", "value"], ["del", "key"], ["raise-protocol"]):
            with self.subTest(command):
                proxy.changes.clear()
                self.dht(list_of(proxy.address, b), *command, code=OUTCOME_UNKNOWN, says="may have carried out")
                # Behind a load balancer, only the connection of the probe leads to the probed node.
                self.assertEqual(proxy.changes, [1])
        proxy.passed_bytes = len("HTTP/1.1 200 OK\r\n")
        self.dht(proxy.address, "add", "count", "1", code=OUTCOME_UNKNOWN)
        self.assertEqual(self.entries(b), {b"count\t2"})

    def test_watches_go_on_at_another_node(self):
        a, b, c = self.cluster(3)
        self.dht(list_of(NOWHERE, a, b), "put", "app/colour", "red")
        of_key = self.begin(list_of(a, b, c), "watch", "app/colour")
        of_prefix = self.begin(list_of(a, b, c), "watch", "--prefix=app/")
        self.assertEqual(of_key.stdout.readline(), b"red\n")
        self.assertEqual(of_prefix.stdout.readline(), b"put\tapp/colour\tred\n")
        self.assertRegex(of_prefix.stdout.readline(), b"^synced")
        a.kill()
        self.servers.wait_until_safe([b, c])
        self.dht(list_of(a, b, c), "put", "app/colour", "green")
        self.assertEqual(of_key.stdout.readline(), b"green\n")
        self.assertIn(b"put\tapp/colour\tgreen\n", iter(of_prefix.stdout.readline, b""))

    def test_a_node_of_another_cluster_is_not_used(self):
        a, b = self.cluster(2)
        stranger = self.node()
        self.dht(list_of(stranger, a, b), "put", "key", "value")
        self.assertEqual((self.entries(stranger), self.entries(a)), (set(), {b"key\tvalue"}))
        self.dht(list_of(stranger, a), "get", "key", code=UNAVAILABLE, says="different clusters")
        for command in (["leave"], ["join", address(stranger)], ["plan", "leave"]):
            self.dht(list_of(a, b), *command, code=BAD_USAGE, says="name only one")
        self.dht(f"https://{list_of(a, b)}", "status", code=BAD_USAGE, says="same scheme")

    def make_certificate(self, *words):
        return subprocess.run([DHTD, "make-certificate", *words], cwd=self.directory, capture_output=True, text=True,
                              check=False)

    def test_a_node_joins_with_a_further_certificate_of_a_kept_authority(self):
        for inside in ("old/ca.pem", "old/../old/deeper/ca.pem"):
            self.assertIn("copied to the nodes", self.make_certificate("old", "--keep-authority", inside).stderr)
        self.assertFalse((self.directory / "old").exists())
        self.assertEqual(self.make_certificate("old", "--keep-authority=ca.pem").returncode, 0)
        self.assertEqual((self.directory / "ca.pem").stat().st_mode & 0o777, 0o600)
        self.assertIn("exists already", self.make_certificate("new", "--keep-authority=ca.pem").stderr)
        self.assertIn("no private key", self.make_certificate("new", "--authority", "old/authority.pem").stderr)
        self.assertEqual(self.make_certificate("new", "d.example", "--authority", "ca.pem").returncode, 0)
        self.assertEqual(sorted(os.listdir(self.directory / "new")), ["authority.pem", "certificate.pem", "key.pem"])

        def start(folder, join=None):
            names = ("certificate", "key", "authority")
            files = (f"--tls-{name}={self.directory}/{folder}/{name}.pem" for name in names)
            return self.node(*files, join=join)

        new = start("new", join=start("old"))
        with mock.patch.dict(os.environ, DHT_TLS_AUTHORITY=str(self.directory / "old/authority.pem")):
            self.dht(new, "status", "--wait=healthy", "--members=2")


if __name__ == "__main__":
    unittest.main()
