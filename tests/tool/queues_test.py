"""Lists, streams and queues for the operator: dht get, ls, watch, queue and clients; backups; tokens; a full node."""
import hashlib
import http.server
import json
import os
import threading
import unittest
from unittest import mock

from harness import HOST, PATIENCE
from harness.resp import encode, error_code
from tool_case import BAD_USAGE, NO, REFUSED, ToolTest

PIPELINE = 100


def send_all(node, requests):
    """Sends (method, path, body) in pipelines, and returns the responses."""
    answers = []
    with node.http() as client:
        for first in range(0, len(requests), PIPELINE):
            part = requests[first:first + PIPELINE]
            client.send(b"".join(client.encode(*request) for request in part))
            answers += [client.read() for _ in part]
    return answers


def push(node, key, bodies):
    answers = send_all(node, [("POST", f"/queue/{key}", body) for body in bodies])
    assert all(answer.status == 201 for answer in answers), answers[-1]


def take(node, key, query="", **options):
    return node.request("POST", f"/queue/{key}?take{query}", **options)


def counts(node, key):
    return json.loads(node.get(f"/queue/{key}"))


def bury(node, key, bodies):
    """Makes dead letters with one attempt. The queue must have no ready job."""
    push(node, key, bodies)
    taken = send_all(node, [("POST", f"/queue/{key}?take&lease=1h", b"")] * len(bodies))
    send_all(node, [("POST", f"/queue/{key}?delay=0&receipt={job.fields['Dht-Receipt']}", b"") for job in taken])
    while counts(node, key)["ready"] > 0:
        assert take(node, key, "&max-attempts=1").status == 204


def elements(node, key):
    found, cursor = [], "0"
    while cursor is not None:
        *page, last = map(json.loads, node.get(f"/kv/{key}?elements&cursor={cursor}").splitlines())
        found += page
        cursor = last["next"]
    return found


def call_all(node, commands):
    with node.redis() as redis:
        replies = [reply for first in range(0, len(commands), PIPELINE)
                   for reply in redis.pipeline(commands[first:first + PIPELINE])]
    assert not any(map(error_code, replies)), replies
    return replies


def fill_stream(node, key, values, pending):
    call_all(node, [("XADD", key, f"1-{i + 1}", "n", value) for i, value in enumerate(values)]
             + [("XGROUP", "CREATE", key, "workers", 0),
                ("XREADGROUP", "GROUP", "workers", "anna", "COUNT", pending, "STREAMS", key, ">")])


def rows_of(table):
    return [line.split() for line in table.decode().splitlines()]


class Views(ToolTest):

    def setUp(self):
        super().setUp()
        self.a = self.node()

    def test_small_sequences(self):
        call_all(self.a, [("RPUSH", "list", "b,c", "", b"\xff\x1b"), ("XADD", "stream", "1-1", "a", "1", "a", "2"),
                          ("XADD", "stream", "2-0", "b=", "\n"), ("XGROUP", "CREATE", "stream", "g", 0),
                          ("XGROUP", "CREATE", "empty", "g", 0, "MKSTREAM")])
        push(self.a, "queue", ["first", "second"])
        take(self.a, "queue")
        first, second = (job["id"] for job in elements(self.a, "queue"))
        self.assertEqual(self.entries(self.a), {
            b"list\t(list) b\\x2cc, , \\xff\\x1b", b"empty\t(stream)",
            b"stream\t(stream) 1-1 {a=1, a=2}, 2-0 {b\\x3d=\\x0a}", b"queue\t(queue) leased=first, ready=second"})
        self.assertEqual(self.dht(self.a, "watch", "queue", "--count=1"), b"(queue) leased=first, ready=second\n")
        self.assertEqual(self.dht(self.a, "get", "list", "--table"),
                         b"INDEX  VALUE\n0      b,c\n1\n2      \\xff\\x1b\n")
        self.assertEqual(self.dht(self.a, "get", "stream", "--table"),
                         b"ID   FIELDS\n1-1  a=1, a=2\n2-0  b\\x3d=\\x0a\n")
        self.assertEqual(self.dht(self.a, "get", "empty", "--table"), b"ID  FIELDS\n")
        self.assertEqual(rows_of(self.dht(self.a, "get", "queue", "--table")),
                         [["ID", "STATE", "ATTEMPTS", "VALUE"], [first, "leased", "1", "first"],
                          [second, "ready", "0", "second"]])

    def test_large_sequences(self):
        values = [f"value-{i}" for i in range(2500, 0, -1)]
        call_all(self.a, [("RPUSH", "list", *values)])
        fill_stream(self.a, "stream", values, pending=2000)
        push(self.a, "queue", values)
        take(self.a, "queue")
        for key, size in {"list": "2500 elements", "stream": "2500 entries", "queue": "2500 jobs"}.items():
            rows = rows_of(self.dht(self.a, "get", key, "--table"))
            self.assertEqual([row[-1].removeprefix("n=") for row in rows[1:]], values)
            summary = f"(large {key}) {size}, ".encode()
            self.assertIn(summary, self.dht(self.a, "ls", key, "--values"))
            self.assertIn(summary, self.dht(self.a, "watch", key, "--count=1"))
            self.assertIn(summary, self.dht(self.a, "watch", f"--prefix={key}", "--count=1"))
        self.assertEqual(self.dht(self.a, "get", "list", "--limit=2", "--cursor=7", says="--cursor 9 prints"),
                         b"INDEX  VALUE\n7      value-2493\n8      value-2492\n")
        before = self.a.metric("dhtd_requests_total", protocol="http")
        self.assertEqual(self.dht(self.a, "get", "stream", "--limit=2", says="prints the next page"),
                         b"ID   FIELDS\n1-1  n=value-2500\n1-2  n=value-2499\n")
        self.assertLess(self.a.metric("dhtd_requests_total", protocol="http") - before, 60)

    def test_blocked_clients(self):
        redis, client = self.enterContext(self.a.redis()), self.enterContext(self.a.http())
        redis.send(encode("BRPOP", "list", 0))
        client.send(client.encode("POST", "/queue/queue?take&wait=1h"))

        def blocked():
            return sorted(row["protocol"] for row in self.json(self.a, "clients")["clients"] if row["blocked"])

        self.servers.wait_for("both clients are blocked", lambda: blocked() == ["http", "redis"], pause=0.2)
        self.assertIn(b" brpop (blocked)\n", self.dht(self.a, "clients"))
        self.assertEqual(self.json(self.a, "queue", "queue")["waiting"], 1)
        self.assertEqual(self.a.metric("dhtd_blocked_clients"), 1)
        call_all(self.a, [("LPUSH", "list", "job")])
        push(self.a, "queue", ["job"])
        self.servers.wait_for("no client is blocked", lambda: not blocked(), pause=0.2)


class QueueCommand(ToolTest):

    def setUp(self):
        super().setUp()
        self.a = self.node()

    def test_counts(self):
        titles = ["READY", "DELAYED", "LEASED", "DEAD", "OLDEST", "WAITING"]
        self.assertEqual(rows_of(self.dht(self.a, "queue", "q")), [titles, ["0", "0", "0", "0", "-", "0"]])
        bury(self.a, "q", ["dead"] * 4)
        push(self.a, "q", ["job"] * 4)
        for _ in range(2):
            self.a.request("POST", "/queue/q?delay=1h", "later")
        for _ in range(3):
            take(self.a, "q", "&lease=1h")
        self.assertRegex(self.dht(self.a, "queue", "q"), rb"\n +1 +2 +3 +4 +\d+\.\d s +0\n$")
        self.assertEqual(self.json(self.a, "queue", "q").keys(), {title.lower() for title in titles})
        self.assertEqual(self.json(self.a, "queue", "q", "--db=3")["dead"], 0)

    def test_keys_that_a_proxy_could_change(self):
        for key in ("..", "a//b", "a?b#c%2f+d &e"):
            encoded = "".join(f"%{byte:02x}" for byte in key.encode())
            self.assertEqual(self.a.request("POST", f"/queue/?db=3&key={encoded}", "job").status, 201)
            self.assertEqual(self.json(self.a, "queue", "--db=3", key)["ready"], 1)
            self.assertIn(b"job", self.dht(self.a, "get", "--db=3", "--table", key))
        for target in ("/queue/", "/queue/?key=", "/queue/a?key=b"):
            self.assertEqual(self.a.request("POST", target, "job").status, 400, target)

    def test_a_body_has_the_limit_of_a_value(self):
        push(self.a, "q", ["x" * (1 << 20)])
        self.assertEqual(len(take(self.a, "q").body), 1 << 20)
        too_long = {"Content-Length": (1 << 20) + 1, "Expect": "100-continue"}
        self.assertEqual(self.a.request("POST", "/queue/q", fields=too_long).status, 413)

    def test_a_mistyped_take_pushes_nothing(self):
        for query in ("take=false", "revive=false", "wait=5"):
            self.assertEqual(self.a.request("POST", f"/queue/q?{query}").status, 400)
        self.assertIn(b"POST", self.a.request("GET", "/queue/q?take").body)
        self.assertEqual(counts(self.a, "q")["ready"], 0)

    def test_wrong_usage(self):
        call_all(self.a, [("RPUSH", "list", "job")])
        self.dht(self.a, "queue", "list", code=REFUSED, says="no queue")
        self.dht(self.a, "queue", "q", "--revive=7", code=BAD_USAGE, says="receipt")
        for options in (("--limit=1",), ("--dead", "--revive-all"), ("--revive=1.1", "--revive-all"), ("--revive=",)):
            self.dht(self.a, "queue", "q", *options, code=BAD_USAGE)

    def test_list_and_revive(self):
        bodies = [f"job-{i}" for i in range(2100)]
        bury(self.a, "q", bodies)
        titles, *rows = rows_of(self.dht(self.a, "queue", "q", "--dead"))
        self.assertEqual(titles, ["RECEIPT", "ATTEMPTS", "VALUE"])
        self.assertEqual([row[1:] for row in rows], [["1", body] for body in bodies])
        self.assertEqual(len(self.dht(self.a, "queue", "q", "--dead", "--limit=1001", "--json").splitlines()), 1001)

        self.dht(self.a, "queue", "q", "--revive", rows[7][0], says="Revived 1 dead letter.")
        self.dht(self.a, "queue", "q", "--revive", rows[7][0], code=NO, says="no dead letter has this receipt")
        job = take(self.a, "q", "&lease=1h")
        self.assertEqual((job.body, job.fields["Dht-Attempt"]), (b"job-7", "2"))

        self.dht(self.a, "queue", "q", "--revive-all", says="Revived 2099 dead letters.")
        self.assertEqual([job["value"] for job in elements(self.a, "q") if job["state"] != "leased"],
                         bodies[:7] + bodies[8:])
        self.assertEqual(self.json(self.a, "queue", "q", "--revive-all"), {"revived": 0})

    def test_dead_letters_above_the_limit_of_a_response(self):
        bury(self.a, "q", ["x" * 65536] * 520)
        self.assertEqual(self.a.request("GET", "/queue/q?dead&limit=1000").status, 413)
        self.assertEqual(len(self.dht(self.a, "queue", "q", "--dead", "--json").splitlines()), 520)
        self.assertEqual(self.json(self.a, "queue", "q", "--revive-all"), {"revived": 520})

    def test_reviving_ends_although_all_jobs_die_again(self):
        node = self.a

        class Proxy(http.server.BaseHTTPRequestHandler):
            def answer(self):
                answer = node.request(self.command, self.path)
                while (job := take(node, "q", "&max-attempts=1")).status == 200:
                    node.request("POST", f"/queue/q?delay=0&receipt={job.fields['Dht-Receipt']}")
                self.send_response(answer.status)
                self.end_headers()
                self.wfile.write(answer.body)

            def log_message(self, *_):
                pass

        Proxy.do_GET = Proxy.do_POST = Proxy.answer
        bury(node, "q", ["poison"] * 3)
        proxy = self.enterContext(http.server.HTTPServer((HOST, 0), Proxy))
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        self.addCleanup(proxy.shutdown)
        self.dht(f"{HOST}:{proxy.server_port}", "queue", "q", "--revive-all",
                 says="Revived 3 dead letters.\nThe queue still has 3 dead letters")


class Backups(ToolTest):

    def check_copies(self, count, padding, has_slices):
        a, b = (self.node("--max-value-bytes=65536") for _ in range(2))
        # The values neither ascend nor differ all, so only their ranks keep their order.
        values = [f"{i * 7919 % 1009:0{padding}}" for i in range(count)]
        call_all(a, [("RPUSH", "list", value) for value in values] + [("EXPIRE", "list", 1000)])
        fill_stream(a, "stream", values, pending=count // 2)
        call_all(a, [("XDEL", "stream", f"1-{count}"), ("XGROUP", "CREATE", "empty", "g", 0, "MKSTREAM")])
        bury(a, "queue", ["dead"])
        a.request("POST", "/queue/queue?delay=1h", "delayed")
        push(a, "queue", values)
        receipt = take(a, "queue", "&lease=1h").fields["Dht-Receipt"]
        keys = ("list", "stream", "empty", "queue")

        def check_b():
            for key in keys:
                self.assertTrue(b.get(f"/kv/{key}") == a.get(f"/kv/{key}"), key)
            self.assertEqual([line["value"] for line in elements(b, "list")], values)
            ttl, pending, unread, refused = self.enterContext(b.redis()).pipeline([
                ("TTL", "list"), ("XPENDING", "stream", "workers"),
                ("XREADGROUP", "GROUP", "workers", "bert", "COUNT", 1, "STREAMS", "stream", ">"),
                ("XADD", "stream", f"1-{count}", "n", "again")])
            self.assertTrue(800 < ttl <= 1000)
            self.assertEqual((pending[0], error_code(refused)), (count // 2, "ERR"))
            self.assertEqual(unread[0][1][0][0].decode(), f"1-{count // 2 + 1}")
            self.assertEqual(b.request("DELETE", f"/queue/queue?receipt={receipt}").status, 204)
            push(b, "queue", ["new"])
            self.assertEqual([job["value"] for job in elements(b, "queue")], ["delayed", "dead", *values[1:], "new"])
            self.assertEqual(take(b, "queue").body.decode(), values[1])
            call_all(b, [("FLUSHALL",)])

        for options in ((), ("--plain",)):
            export = self.dht(a, "export", "-", *options, says="4 entries")
            slices = [json.loads(line)["key"] for line in export.splitlines() if line.startswith(b'{"slice":2')]
            self.assertEqual(sorted(slices), ["list", "queue", "stream"] if has_slices else [])
            self.dht(b, "import", "-", stdin=export, says="Imported 4 of 4")
            self.dht(b, "import", "-", stdin=export)
            check_b()
        backups = self.directory / "backups"
        self.dht(a, "backup", backups)
        self.dht(b, "restore", backups)
        check_b()

        self.dht(b, "restore", backups)
        call_all(b, [("LMOVE", "list", "list", "LEFT", "RIGHT")])
        self.dht(b, "restore", backups, code=REFUSED, says="--if")
        self.dht(b, "restore", backups, "--if=always")
        check_b()

    def test_flat(self):
        self.check_copies(count=6, padding=1, has_slices=False)

    def test_trees(self):
        self.check_copies(count=300, padding=50, has_slices=False)

    def test_slices(self):
        self.check_copies(count=1200, padding=1000, has_slices=True)


class Access(ToolTest):

    def test_prefix_and_role(self):
        file = self.directory / "tokens"
        tokens = {role: role * 10 for role in ("read", "write")}
        file.write_text("".join(f"{role} {role} shop/ {hashlib.sha256(token.encode()).hexdigest()}\n"
                                for role, token in tokens.items()), encoding="utf-8")
        node = self.node(f"--tokens={file}", access={"token": tokens["write"]})
        bury(node, "shop/q", ["dead"])
        push(node, "shop/q", ["leased", "ready"])
        receipt = take(node, "shop/q", "&lease=1h").fields["Dht-Receipt"]
        before = node.get("/kv/shop/q")
        reads = [("GET", ""), ("HEAD", ""), ("GET", "&dead")]
        writes = [("POST", query) for query in ("", "&take", "&take&wait=1", "&revive", f"&receipt={receipt}&lease=1",
                                                f"&receipt={receipt}&delay=0")] + [("DELETE", f"&receipt={receipt}")]
        for method, query in reads + writes:
            for target in ("/queue/other?db=0", "/queue/other?db=3", "/queue/?key=other"):
                self.assertEqual(node.request(method, target + query).status, 403, (method, target, query))
            for target in ("/queue/shop/q?db=0", "/queue/?key=shop/q"):
                self.assertEqual(node.request(method, target + query, token=None).status, 401)
                self.assertEqual(node.request(method, target + query, token=tokens["read"]).status,
                                 200 if (method, query) in reads else 403, (method, target, query))
        with mock.patch.dict(os.environ, DHT_TOKEN=tokens["read"]):
            self.assertIn(b"dead", self.dht(node, "queue", "shop/q", "--dead"))
            self.dht(node, "queue", "shop/q", "--revive-all", code=REFUSED, says="token")
            self.dht(node, "queue", "other", code=REFUSED, says="prefix")
        self.assertEqual(node.get("/kv/shop/q"), before)


class FullNode(ToolTest):
    BODY = b"x" * 10_000

    def setUp(self):
        super().setUp()
        self.a = self.node("--max-memory=8M")

    def test_a_queue_is_drained(self):
        with self.a.http() as client:
            pushed = 0
            while (status := client.request("POST", "/queue/q", self.BODY).status) == 201:
                pushed += 1
            self.assertEqual((status, pushed > 100), (507, True))
            for _ in range(pushed):
                job = client.request("POST", "/queue/q?take")
                self.assertEqual(job.status, 200, job)
                settle = f"/queue/q?receipt={job.fields['Dht-Receipt']}"
                self.assertEqual(client.request("POST", settle + "&lease=1h").status, 204)
                self.assertEqual(client.request("DELETE", settle).status, 204)
            self.assertIsNone(self.a.get("/kv/q"))
            self.servers.wait_for("a push", lambda: client.request("POST", "/queue/q", self.BODY).status == 201)

    def test_a_list_is_drained(self):
        with self.a.redis() as redis:
            pushed = 0
            while not (error := redis.error_of("LPUSH", "list", self.BODY)):
                pushed += 1
            self.assertEqual((error, pushed > 100), ("OOM", True))
            for _ in range(pushed):
                self.assertEqual(redis.call("BRPOP", "list", PATIENCE), [b"list", self.BODY])
            self.assertEqual(redis.call("EXISTS", "list"), 0)
            self.servers.wait_for("a push", lambda: redis.call("LPUSH", "list", self.BODY) == 1)


if __name__ == "__main__":
    unittest.main()
