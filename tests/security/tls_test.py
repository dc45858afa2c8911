"""TLS between clients and a node."""
import json
import os
import socket
import ssl
import subprocess
import unittest

from harness.resp import encode
from support import KIB, MIB
from support.case import NodeTest
from support.credentials import Authority, Certificate


class ModeTest(NodeTest):

    def start_in_mode(self, mode):
        authority = self.new(Authority)
        return self.start(self.new(Certificate, authority), f"--tls={mode}", tls=authority.client_context())

    def test_required_refuses_plain_clients(self):
        node = self.start_in_mode("required")
        self.assertEqual(node.request("GET", "/kv", tls=None).refusal(), (403, "tls_required"))
        for port in node.ports:
            with node.redis(port=port, tls=None) as plain, node.redis(port=port) as encrypted:
                self.assertEqual(plain.error_of("PING"), "DENIED")
                self.assertEqual(encrypted.call("PING"), "PONG")

    def test_optional_serves_both(self):
        node = self.start_in_mode("optional")
        self.assertEqual(node.request("PUT", "/kv/key", b"value", tls=None).status, 201)
        self.assertEqual(node.get("/kv/key"), b"value")

    def test_off_ends_a_handshake(self):
        self.assertRaises(ssl.SSLError, self.start_in_mode("off").http)

    def test_renegotiation_ends_the_connection(self):
        node = self.start_in_mode("required")
        with subprocess.Popen(["openssl", "s_client", "-connect", node.address, "-tls1_2"], bufsize=0,
                              stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as client:
            client.stdin.write(b"R\n")
            self.wait_for("the node refuses it", lambda: "Rehandshake was requested" in node.log())

    def test_old_versions_and_weak_ciphers_are_refused(self):
        node = self.start_in_mode("required")
        for version, ciphers, alert in (("-tls1_1", "ALL", b"alert protocol version"),
                                        ("-tls1_2", "SHA1:eNULL:aNULL", b"alert handshake failure")):
            command = ["openssl", "s_client", "-connect", node.address, version, "-cipher", f"{ciphers}:@SECLEVEL=0"]
            self.assertIn(alert, subprocess.run(command, input=b"", capture_output=True, check=False).stderr)


class Tls13Test(NodeTest):
    version = ssl.TLSVersion.TLSv1_3

    def setUp(self):
        super().setUp()
        authority = self.new(Authority)
        self.node = self.start(self.new(Certificate, authority), f"--max-value-bytes={16 * MIB}",
                               tls=authority.client_context(self.version))
        self.http = self.enterContext(self.node.http())
        self.redis = self.enterContext(self.node.redis())

    def test_values_around_the_sizes_of_records_and_buffers(self):
        for size in (1, 4 * KIB, 16 * KIB - 1, 16 * KIB, 16 * KIB + 1, 64 * KIB, 256 * KIB + 1, 16 * MIB):
            value = os.urandom(size)
            with self.subTest(size), self.node.http() as http, self.node.redis() as redis:
                self.assertEqual(http.request("PUT", "/db/http", value).status, 200)
                self.assertEqual(redis.call("SET", "redis", value), "OK")
                self.assertTrue(redis.call("GET", "http") == value)
                self.assertTrue(http.request("GET", "/kv/redis", fields={"Connection": "close"}).body == value)

    def test_pipelines_are_answered_in_order(self):
        self.http.send(self.http.encode("POST", "/kv/http?add=1") * 1000)
        for number in range(1, 1001):
            self.assertEqual(int(self.http.read().body), number)
        self.redis.send(encode("INCR", "redis") * 20000)
        for number in range(1, 20001):
            self.assertEqual(self.redis.read(), number)

    def test_long_listing_is_complete(self):
        entries = {f"key-{number}": os.urandom(KIB).hex() for number in range(4000)}
        batch = "\n".join(json.dumps({"op": "put", "key": key, "value": value}) for key, value in entries.items())
        self.assertEqual(len(self.http.request("POST", "/batch", batch.encode()).json_lines()), len(entries))
        *listed, end = self.http.request("GET", "/kv?values").json_lines()
        self.assertEqual(end, {"next": None})
        self.assertTrue({line["key"]: line["value"] for line in listed} == entries)
        self.assertCountEqual(map(bytes.decode, self.redis.call("KEYS", "*")), entries)

    def test_plain_request_inside_a_session_is_not_carried_out(self):
        self.assertEqual(self.http.request("GET", "/kv/key").status, 404)
        socket.socket.sendall(self.http.socket, self.http.encode("PUT", "/kv/key", b"injected"))
        self.servers.wait_for_log(self.node, "access refused (tls_error)")
        self.assertIsNone(self.redis.call("GET", "key"))


class Tls12Test(Tls13Test):
    version = ssl.TLSVersion.TLSv1_2


if __name__ == "__main__":
    unittest.main()
