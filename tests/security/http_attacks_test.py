"""Request smuggling, and requests that a web page makes a browser send."""
import re
import unittest

from support.case import NodeTest
from support.credentials import Tokens

CHUNKED = b"Transfer-Encoding: chunked\r\n\r\n"
CHUNKS = b"1\r\nx\r\n0\r\n\r\n"
# The ends of requests that a proxy may understand in another way than the node.
AMBIGUOUS = {
    "two lengths": b"Content-Length: 1\r\nContent-Length: 70\r\n\r\nx",
    "list of lengths": b"Content-Length: 1, 70\r\n\r\nx",
    "length with a sign": b"Content-Length: +1\r\n\r\nx",
    "length that overflows": b"Content-Length: 18446744073709551617\r\n\r\nx",
    "length, then chunks": b"Content-Length: 70\r\n" + CHUNKED + CHUNKS,
    "chunks, then length": b"Transfer-Encoding: chunked\r\nContent-Length: 70\r\n\r\n" + CHUNKS,
    "unknown encoding": b"Transfer-Encoding: xchunked\r\n\r\n" + CHUNKS,
    "chunked is not last": b"Transfer-Encoding: chunked, identity\r\n\r\n" + CHUNKS,
    "blank before the colon": b"Content-Length : 1\r\n\r\nx",
    "obs-fold in a value": b"Transfer-Encoding:\r\n chunked\r\n\r\n" + CHUNKS,
    "obs-fold hides a field": b"X: y\r\n\tContent-Length: 70\r\n\r\n",
    "bare CR in a field": b"X: y\rContent-Length: 1\r\n\r\nx",
    "bare CR in an empty field": b"X:\rx" + CHUNKED + CHUNKS,
    "bare CR ends the head": b"X: y\r\n\rx",
    "bare LF in a field": b"X: y\nContent-Length: 1\r\n\r\nx",
    "bare LF in a chunk extension": CHUNKED + b"1;a\nb\r\nx\r\n0\r\n\r\n",
    "bare CR in a chunk extension": CHUNKED + b"1;a\rbx\r\n0\r\n\r\n",
    "line end in a quoted chunk extension": CHUNKED + b'1;a="\r\n"\r\nx\r\n0\r\n\r\n',
    "long chunk extensions": CHUNKED + (b"1;" + b"a" * 1000 + b"\r\nx\r\n") * 100 + b"0\r\n\r\n",
    "chunk without a line end": CHUNKED + b"1\r\nxyz0\r\n\r\n",
    "chunk size that overflows": CHUNKED + b"10000000000000001\r\nx\r\n0\r\n\r\n",
    "two hosts": b"Host: other\r\n\r\n",
}


def statuses_for(node, request_end):
    """Sends a PUT with this end, and then a well-formed PUT."""
    with node.http() as client:
        client.send(b"PUT /db/first HTTP/1.1\r\nHost: localhost\r\n" + request_end
                    + client.encode("PUT", "/db/second", b"x", {"Connection": "close"}))
        return [int(status) for status in re.findall(rb"HTTP/1.1 (\d{3}) ", client.read_to_end())]


class SmugglingTest(NodeTest):

    def test_ambiguous_request_ends_the_connection(self):
        node = self.start()
        for name, request_end in AMBIGUOUS.items():
            with self.subTest(name):
                self.assertIn(statuses_for(node, request_end), ([400], [413], [501]))
        self.assertEqual(node.get("/db"), b"")
        self.assertEqual(statuses_for(node, CHUNKED + b'1;a="b"\r\nx\r\n0\r\n\r\n'), [200, 200])

    def test_body_of_a_refused_request_is_no_request(self):
        tokens = self.new(Tokens)
        reader = tokens.add("reader", "read")
        node = self.start(tokens, token=tokens.admin)
        for token, status in ((None, 401), (reader, 403)):
            with node.http(token=token) as client:
                body = client.encode("PUT", "/kv/smuggled", b"x", {"Authorization": f"Bearer {tokens.admin}"})
                self.assertEqual(client.request("PUT", "/kv/key", fields={"Content-Length": len(body)}).status, status)
                client.try_send(body)
                self.assertEqual(client.read_to_end(), b"")
        self.assertEqual(node.get("/db"), b"")

    def test_token_is_valid_only_for_its_own_request(self):
        """A proxy sends the requests of several clients over one connection."""
        tokens = self.new(Tokens)
        reader = tokens.add("reader", "read")
        with self.start(tokens).http() as proxy:
            proxy.send(b"".join(proxy.encode("PUT", "/db/key", b"x", {"Authorization": token and f"Bearer {token}"})
                                for token in (reader, tokens.admin, reader, tokens.admin, None)))
            self.assertEqual([proxy.read().status for _ in range(5)], [403, 200, 403, 200, 401])


class WebPageTest(NodeTest):

    def test_other_site_changes_nothing(self):
        """A browser also adds a stored password to the requests of another site."""
        tokens = self.new(Tokens)
        for node in (self.start(), self.start(tokens, token=tokens.admin)):
            for fields in ({"Origin": "http://evil.example"}, {"Origin": "null"}, {"Sec-Fetch-Site": "cross-site"}):
                for request in ("POST /kv/key?add=1", "POST /batch", "GET /dht/leave", "POST /dht/snapshot",
                                "POST /dht/raise-protocol", "POST /dht/verify", "POST /dht/set-copies?replicas=1&force"):
                    self.assertEqual(node.request(*request.split(), fields=fields).refusal(), (403, "cross_site"))
                self.assertNotIn("Access-Control-Allow-Origin", node.request("GET", "/kv", fields=fields).fields)
            self.assertEqual(node.request("POST", "/kv/key?add=1", fields={"Origin": "http://localhost"}).body, b"1")

    def test_rebound_name_reads_nothing(self):
        node = self.start("--allowed-hosts=good.example")
        for path in ("/kv", "/dht/status", "/metrics"):
            for host in ("evil.example", "localhost.evil.example", "127.0.0.1.evil.example", "notgood.example"):
                self.assertEqual(node.request("GET", path, fields={"Host": host}).refusal(), (403, "unknown_host"))
            self.assertEqual(node.request("GET", path, fields={"Host": "good.example"}).status, 200)
        self.assertEqual(node.request("GET", "/watch", fields={"Host": "evil.example"}).refusal(),
                         (403, "unknown_host"))

    def test_form_sent_to_the_redis_port_runs_no_command(self):
        node = self.start()
        with node.http(port=node.redis_port) as browser:
            browser.send(browser.encode("POST", "/", b"SET key value\r\nQUIT\r\n"))
            browser.read_to_end()
        self.assertEqual(node.get("/db"), b"")


if __name__ == "__main__":
    unittest.main()
