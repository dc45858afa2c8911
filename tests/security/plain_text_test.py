"""Beyond loopback, a token travels in plain text only if the user has chosen that."""
import os
import select
import socket
import subprocess
import unittest

from harness import HOST, PATIENCE
from support import DHTD
from support.case import NodeTest
from support.credentials import Authority, Certificate, Secret, Tokens

DHT = DHTD.parents[1] / "dht/dht"
BAD_USAGE = 2
REFUSED = 5


class PlainTextTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.tokens = self.new(Tokens)
        self.secret = self.new(Secret)

    def run_program(self, *command, code=0, **variables):
        done = subprocess.run(command, env=os.environ | {"no_proxy": "*"} | variables, capture_output=True, text=True,
                              timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def dhtd(self, *options, code=0):
        return self.run_program(DHTD, *self.tokens.options, *self.secret.options, *options, code=code)

    def dht(self, server, *arguments, code=0):
        return self.run_program(DHT, f"--server={server}", *arguments, code=code, DHT_TOKEN=self.tokens.admin)

    def test_a_node_does_not_start_without_a_choice(self):
        for host in (self.own_address(), "0.0.0.0", "::"):
            for options in ([], ["--check"], ["--insecure"]):
                with self.subTest(host=host, options=options):
                    output = self.dhtd(f"--host={host}", "--advertise=node.example:9876", *options, code=BAD_USAGE)
                    self.assertIn(f"tokens would travel to {host} in plain text", output)
                    self.assertRegex(output, "--tls-certificate.*--tls off")

    def test_loopback_needs_no_choice(self):
        for host in ("localhost", "127.0.0.2", "::1"):
            self.dhtd(f"--host={host}", "--check")
        node = self.start(self.tokens)
        self.dht(f"{HOST}:{node.port}", "put", "key", "value")
        self.assertEqual(self.dht(f"localhost:{node.port}", "get", "key"), "value")

    def test_dht_does_not_connect_without_a_choice(self):
        token_file = self.directory / "token"
        token_file.write_text(self.tokens.admin)
        with socket.create_server((self.own_address(), 0)) as listener:
            host, port = listener.getsockname()
            for command in (["get", "key"], ["status"], ["export", "-"], [f"--token-file={token_file}", "ls"]):
                with self.subTest(command):
                    output = self.dht(f"{host}:{port}", *command, code=REFUSED)
                    self.assertRegex(output, "plain text.*--tls-authority.*http://")
            self.assertEqual(select.select([listener], [], [], 0)[0], [])

    def test_plain_text_works_if_both_sides_choose_it(self):
        node = self.start(self.tokens, self.secret, "--tls=off", host=self.own_address(), token=self.tokens.admin)
        self.dht(node.address, "put", "key", "value", code=REFUSED)
        self.assertIsNone(node.get("/kv/key"))
        self.dht(f"http://{node.address}", "put", "key", "value")
        self.assertEqual(node.get("/kv/key"), b"value")

    def test_tls_needs_no_further_option(self):
        host, authority = self.own_address(), self.new(Authority)
        certificate = self.new(Certificate, authority, f"IP:{host}")
        node = self.start(self.tokens, self.secret, authority, certificate, host=host)
        self.dht(node.address, *authority.options, "put", "key", "value")
        self.assertEqual(self.dht(node.address, *authority.options, "get", "key"), "value")


if __name__ == "__main__":
    unittest.main()
