"""A client without a token gets little memory, few connections and little time (CVE-2025-21605)."""
import unittest

from harness.resp import encode
from harness.workers import repeating
from support import KIB, MIB
from support.case import NodeTest
from support.credentials import Authority, Certificate, Tokens
from support.load import GoodClient
from support.peer import Peer

TLS_RECORD_HEAD = b"\x16\x03\x01\x40\x00"


class UnauthenticatedTest(NodeTest):

    def start_with_tokens(self, *options):
        tokens = self.new(Tokens)
        certificate = self.new(Certificate, self.new(Authority))
        return self.start(tokens, certificate, "--tls=optional", *options, token=tokens.admin)

    def stranger(self, node):
        return self.enterContext(node.http(token=None))

    def test_large_input_is_refused_and_not_collected(self):
        node = self.start_with_tokens()
        attacks = (
            (b"POST /batch HTTP/1.1\r\nHost: localhost\r\nContent-Length: 100000000\r\n\r\n", b"x", b"^HTTP/1.1 401"),
            (b"POST /batch HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\nffffff\r\n", b"x",
             b"^HTTP/1.1 401"),
            (b"GET /kv/", b"x", b"^HTTP/1.1 431"),
            (b"*2\r\n$4\r\nAUTH\r\n$100000000\r\n", b"x", b"unauthenticated bulk length"),
            (b"*1000000\r\n", b"$1\r\nx\r\n", b"unauthenticated multibulk length"),
            (b"", encode("PING"), rb"\A(-NOAUTH.*\n){16}\Z"),
            (b"", encode("AUTH", "guess"), rb"\A(-WRONGPASS.*\n){16}\Z"),
            (b"", b"GET /healthz HTTP/1.1\r\nHost: localhost\r\n\r\n", rb"(?s)\AHTTP/1.1 200(?!.*HTTP/1.1)"),
            (TLS_RECORD_HEAD + b"\x01\xff\xff\xff", b"x", b"^\x15"),  # a ClientHello of 16 MiB gets an alert
        )
        with self.assert_memory_grows_less(node, 32):
            for beginning, filler, expected in attacks:
                with self.subTest(beginning or filler):
                    data = beginning + filler * (2 * MIB // len(filler))
                    strangers = [self.stranger(node) for _ in range(32)]
                    for stranger in strangers:
                        stranger.try_send(data)
                    for stranger in strangers:
                        self.assertRegex(stranger.read_to_end(), expected)

    def test_strangers_displace_only_each_other(self):
        node = self.start_with_tokens("--threads=1", "--max-connections=1000")
        with self.assert_memory_grows_less(node, 40), GoodClient(node).running(), node.redis() as idle:
            strangers = []
            for _ in range(3000):
                strangers.append(self.stranger(node))
                strangers[-1].send(b"GET /kv/" + b"x" * 30 * KIB)
            for stranger in strangers[:-256]:
                self.assertEqual(stranger.read_to_end(), b"")
            self.assertEqual(idle.call("PING"), "PONG")
            self.assertEqual(node.request("PUT", "/kv/key", b"value").status, 201)

    def test_trickling_does_not_extend_the_time(self):
        node = self.start_with_tokens("--header-timeout=3")
        silent = [self.stranger(node), self.enterContext(Peer(node))]
        trickling = []
        for beginning in (b"GET /", b"*2\r\n$4\r\nAUTH\r\n$10000\r\n", TLS_RECORD_HEAD):
            trickling.append(self.stranger(node))
            trickling[-1].send(beginning)
        with repeating(lambda: [stranger.try_send(b"x") for stranger in trickling], pause=0.1):
            for stranger in silent + trickling:
                stranger.read_to_end()
        self.servers.wait_for_log(node, "not authenticated in time")
        self.servers.wait_for_log(node, "did not complete the handshake in time")


if __name__ == "__main__":
    unittest.main()
