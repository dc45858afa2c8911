"""A node without credentials serves only loopback, unless it has --insecure."""
import signal
import unittest

from harness.resp import encode
from support.case import NodeTest
from support.credentials import Secret, Tokens
from support.peer import ONLY_LOOPBACK, Peer


class ProtectedTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.outside = self.own_address()

    def test_http_client_gets_only_health_checks(self):
        node = self.start()
        self.assertEqual(node.request("PUT", "/kv/key", b"old").status, 201)
        forged = {"X-Forwarded-For": "127.0.0.1", "Forwarded": "for=127.0.0.1", "Authorization": "Bearer any"}
        for request in ("GET /kv/key", "DELETE /kv/key", "GET /db", "GET /metrics", "GET /dht/status",
                        "POST /dht/leave", "GET /watch", "POST /dht/snapshot", "POST /dht/raise-protocol",
                        "POST /dht/set-copies?replicas=1&force", "POST /dht/verify", "GET /healthz/../kv/key"):
            with self.subTest(request):
                answer = node.request(*request.split(), fields=forged, source=self.outside)
                self.assertEqual(answer.refusal(), (403, "protected"))
                self.assertRegex(answer.body, b"--tokens.*--insecure")
        for path in ("/", "/healthz", "/readyz"):
            self.assertEqual(node.request("GET", path, source=self.outside).status, 200)
        self.assertEqual(node.get("/kv/key"), b"old")

    def test_redis_client_is_denied_on_all_ports(self):
        node = self.start()
        for port in node.ports:
            with node.redis(port=port, source=self.outside) as client:
                client.send(encode("SET", "key", "value") * 2)
                self.assertRegex(client.read_to_end(), rb"\A-DENIED .*--tokens.*--insecure.*\n\Z")
        self.assertEqual(node.request("GET", "/kv/key").status, 404)

    def test_reset_does_not_hide_the_address(self):
        """After RST getpeername fails, but the request can still be read."""
        node = self.start("--threads=1")
        node.process.send_signal(signal.SIGSTOP)
        for source in (self.outside, "127.0.0.1"):
            http, redis = node.http(source=source), node.redis(source=source)
            http.send(http.encode("PUT", f"/kv/http-{source}", b"value"))
            redis.send(encode("SET", f"redis-{source}", "value"))
            http.reset()
            redis.reset()
        node.process.send_signal(signal.SIGCONT)
        node.wait_for_metric("dhtd_refused_total", 2, reason="not_loopback")
        self.wait_for("only the requests over loopback are carried out",
                      lambda: sorted(node.get("/db").split()) == [b"http-127.0.0.1", b"redis-127.0.0.1"])

    def test_peer_is_refused(self):
        node = self.start(host=self.outside)
        with Peer(node, source=self.outside, claims_secret=False) as peer:
            self.assertEqual(peer.verdict, ONLY_LOOPBACK)
            self.assertIsNone(peer.ask_for_map())
        self.assert_join_refused(self.launch("--insecure", host=self.outside, join=node), "only connections over loop")
        self.assertEqual(node.members(), [node.name])

    def test_insecure_lets_clients_and_peers_in(self):
        first, second = self.start_cluster(2, "--insecure", host=self.outside)
        self.assertEqual(first.request("PUT", "/kv/key", b"value", source=self.outside).status, 201)
        with second.redis(source=self.outside) as client:
            self.assertEqual(client.call("GET", "key"), b"value")
        self.servers.wait_for_log(first, "with --insecure they may read and change everything")

    def test_secret_lets_only_peers_in(self):
        node, _ = self.start_cluster(2, self.new(Secret), host=self.outside)
        self.assertEqual(node.request("GET", "/kv", source=self.outside).refusal(), (403, "protected"))

    def test_credentials_are_checked_from_everywhere_despite_insecure(self):
        tokens = self.new(Tokens)
        node = self.start(tokens, self.new(Secret), "--insecure")
        for source in (self.outside, "127.0.0.1"):
            self.assertEqual(node.request("GET", "/kv", source=source).status, 401)
            self.assertEqual(node.request("GET", "/kv", source=source, token=tokens.admin).status, 200)
            with Peer(node, source=source, claims_secret=False) as peer:
                self.assertIsNone(peer.ask_for_map())


if __name__ == "__main__":
    unittest.main()
