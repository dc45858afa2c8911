"""The log says who did what. No log, status or metric has a token, a secret, a key or a value."""
import base64
import unittest

from harness.resp import encode
from support.case import NodeTest
from support.credentials import Authority, Certificate, Secret, Tokens, replace_file

# Every key, value and wrong token of these tests contains this text.
MARK = "zq7private"
VERBOSE = ("--log-level=debug", "--slow=0us")


class DisclosureTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.tokens, self.secret = self.new(Tokens), self.new(Secret)
        self.reader = self.tokens.add("reader", "read", "public/")
        certificate = self.new(Certificate, self.new(Authority))
        self.tls_options = (certificate, "--tls=optional")
        self.options = (self.tokens, self.secret, *VERBOSE)
        self.basic = base64.b64encode(f"{MARK}:{self.reader}".encode()).decode()
        self.confidential = [MARK, self.tokens.admin, self.reader, self.basic, self.secret.first(),
                             *self.tokens.path.read_text().split()[3::4],
                             certificate.key_path.read_text().splitlines()[2]]

    def assert_discloses_nothing(self, text):
        for confidential in self.confidential:
            self.assertEqual([line for line in text.splitlines() if confidential[:12] in line], [])

    def send_marked_requests(self, node):
        value = MARK.encode()
        for token in (self.tokens.admin, self.reader, MARK, None):
            for request in (f"PUT /kv/{MARK}", f"GET /kv/{MARK}", f"POST /kv/{MARK}?add={MARK}", f"GET /{MARK}",
                            f"GET /kv?prefix={MARK}", "POST /batch", f"{MARK} /kv/{MARK}", f"GET /kv/{MARK}%",
                            f"GET /watch?prefix={MARK}&from={MARK}", f"POST /dht/snapshot?prefix={MARK}"):
                node.request(*request.split(), value, token=token)
        for fields in ({"Authorization": f"Basic {self.basic}"}, {"Origin": MARK}, {"Content-Length": MARK}):
            node.request("PUT", f"/kv/{MARK}", fields=fields)
        for token in (self.tokens.admin, self.reader, None):
            with node.redis(token=token) as client:
                for command in (("SET", MARK, MARK), ("GET", MARK), ("INCR", MARK), (MARK, MARK), ("CONFIG", MARK),
                                ("EVAL", f"return '{MARK}'", 1, MARK, MARK), ("AUTH", self.reader, MARK),
                                ("HELLO", 3, "AUTH", MARK, self.reader)):
                    client.call(*command)

    def test_reader_sees_nothing_confidential(self):
        node = self.start(*self.options, *self.tls_options, token=self.tokens.admin)
        self.send_marked_requests(node)
        self.assertEqual(node.get(f"/kv/{MARK}"), MARK.encode())
        for path in ("/dht/status", "/dht/peers", "/metrics", "/kv?values", "/db"):
            answer = node.request("GET", path, token=self.reader)
            self.assertEqual(answer.status, 200)
            self.assert_discloses_nothing(answer.body.decode())
        with node.redis(token=self.reader) as client:
            self.assertIn(b"maxmemory", client.call("CONFIG", "GET", "*"))
            for command in ("CONFIG GET *", "CONFIG GET requirepass", "INFO everything", "CLIENT LIST", "CLIENT INFO",
                            "ACL LIST", "SLOWLOG GET", "KEYS *", "SCAN 0 COUNT 1000", "RANDOMKEY"):
                self.assert_discloses_nothing(str(client.call(*command.split())))

    def test_log_names_refused_clients_and_nothing_confidential(self):
        cluster = self.start_cluster(2, *self.options, token=self.tokens.admin)
        for node in cluster:
            self.send_marked_requests(node)
        replace_file(self.tokens.path, f"pasted read * {self.reader}\n")
        self.secret.set(MARK)
        for node in cluster:
            self.servers.wait_for_log(node, "The former contents stay in use", times=2)
            for line in ('(role) to token "reader" at 127.0.0.1', '(prefix) to token "reader" at 127.0.0.1',
                         "(no_token) to a client at 127.0.0.1", "(unknown_token) to a client at 127.0.0.1",
                         "slow request: http put", "slow request: redis set"):
                self.assertIn(line, node.log())
            self.assert_discloses_nothing(node.log())

    def test_log_does_not_quote_malformed_input(self):
        """A node logs only the first malformed request, so each input gets a new node."""
        head = f"PUT /kv/{MARK} HTTP/1.1\r\nHost: localhost\r\n"
        for text in (f"{head}Authorization : {MARK}\r\n\r\n", f"{head}Content-Length: 99999999\r\n\r\n",
                     f"{head}Transfer-Encoding: chunked\r\n\r\n{MARK}\r\n", f"*1\r\n{MARK}\r\n"):
            node = self.start(*VERBOSE)
            with node.http() as client:
                client.send(text.encode())
                self.servers.wait_for_log(node, "the first came from 127.0.0.1")
            self.assert_discloses_nothing(node.log())

    def test_log_says_who_changed_the_cluster(self):
        first, second = (self.start(*self.options, token=self.tokens.admin) for _ in range(2))
        self.assertEqual(second.request("PUT", f"/kv/{MARK}", MARK.encode()).status, 201)

        def check_logged(path, change, outcome, body=b""):
            self.assertEqual(second.request("POST", path, body, token=self.reader, source="127.0.0.8").status, 403)
            self.servers.wait_for_log(
                second, f'refused (role) to token "reader" at 127.0.0.8: {path.partition("?")[0]}')
            second.request("POST", path, body, source="127.0.0.7")
            self.servers.wait_for_log(second, f'{change} requested by token "admin" at 127.0.0.7 {outcome}')

        check_logged("/dht/join", "join", "is done", first.address.encode())
        self.wait_for_members(first, second)
        check_logged("/dht/forget?name=nobody", 'forget "nobody"', "has failed")
        check_logged("/dht/forget?name=x%0Aforged", 'forged"', "has failed")
        check_logged("/dht/recover?force=true", "recover", "has failed")
        check_logged("/dht/raise-protocol", "raise-protocol", "is done")
        check_logged("/dht/leave", "leave", "is done")
        self.assertNotIn("\nforged", second.log())
        self.assert_discloses_nothing(first.log() + second.log())

    def test_flood_of_refusals_is_counted_and_hides_no_other_reason(self):
        node = self.start(self.tokens, token=self.reader)
        with node.redis() as client:
            client.send(encode("DEL", "public/key") * 1000)
            self.assertEqual({client.read().code for _ in range(1000)}, {"NOPERM"})
        node.request("GET", "/kv", token=MARK)
        self.servers.wait_for_log(node, "access refused (unknown_token)")
        self.assertEqual(node.metric("dhtd_refused_total", reason="role"), 1000)
        self.assertLess(node.log().count("access refused (role)"), 200)


if __name__ == "__main__":
    unittest.main()
