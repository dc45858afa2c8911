"""Real nodes with the files, limits and surroundings that users have."""
import contextlib
import json
import os
import socket
import subprocess
import unittest
import urllib.request
from pathlib import Path

from harness import HOST, wait_for
from harness.resp import Connection, encode
from tool_case import BAD_FILE, BAD_USAGE, DHTD, REFUSED, UNAVAILABLE, ToolTest, address


class Surroundings(ToolTest):

    def test_a_file_without_versions_overwrites_only_on_request(self):
        node = self.node()
        self.dht(f"HTTP://{address(node)}/", "put", "a", "old", "--ttl", "1h")
        table = b"key;value;ttl\r\na;new;\r\nb;2;10m\r\n"
        self.dht(node, "import", "-", stdin=table, code=REFUSED, says="as CSV. No checksum was checked")
        self.assertEqual(self.entries(node), {b"a\told", b"b\t2"})
        self.assertAlmostEqual(self.json(node, "get", "b")["ttl"], 600, delta=60)
        self.dht(node, "import", "-", "--if", "ALWAYS", stdin=table)
        self.assertEqual(self.entries(node), {b"a\tnew", b"b\t2"})

    def test_a_rewritten_export_is_checked_and_a_filtered_one_is_no_backup(self):
        node = self.node()
        self.dht(node, "put", "ü", "\t\x7f", "--ttl", "100")
        self.dht(node, "put", "b", "2")
        lines = [json.dumps(json.loads(line), indent=2).encode() for line in self.dht(node, "export", "-").splitlines()]
        self.dht(node, "import", "-", "--check", stdin=b"\n".join(lines), says="The export is complete")
        filtered = b"\n".join(lines[:1] + lines[2:])
        for options in (["--check"], []):
            self.dht(node, "import", "-", *options, stdin=filtered, code=BAD_FILE, says="its last line counts 2")
        self.dht(node, "import", "-", "--partial", stdin=filtered, says="as a filtered export")

    def test_no_name_or_key_controls_the_terminal(self):
        text = "a\u009b31m\u202eb"
        node = self.node("--zone", text, name=text)
        self.dht(node, "put", text, text)
        for output in (self.dht(node, "ls", "--values"), self.dht(node, "ls", "--json"), self.dht(node, "status"),
                       self.dht(node, "where", text), node.log().encode()):
            self.assertIn(b"31m", output)
            self.assertNotRegex(output.decode(), "[\u009b\u202e]")
        self.assertEqual(self.json(node, "ls")["key"], text)

    def test_a_peer_with_https_gets_no_plaintext_from_the_tool(self):
        node, peer = self.node(), self.node()
        self.dht(node, "plan", "join", f"HTTPS://{address(peer)}", code=UNAVAILABLE, says="TLS")
        self.dht(node, "join", f"https://{address(peer)}", code=BAD_USAGE, says="this node has no TLS")
        self.assertEqual(node.members(), [node.name])

    def test_only_the_main_thread_has_the_name_of_the_program(self):
        disk = ["--data-dir", self.directory / "data"] if os.environ["HAS_ROCKSDB"] else []
        node = self.node("--threads", "3", *disk)
        tasks = Path(f"/proc/{node.process.pid}/task")

        def has_names():
            with contextlib.suppress(OSError):
                names = [(task / "comm").read_text().strip() for task in tasks.iterdir()]
                return [names.count(name) for name in ("dhtd", "dht-loop", "dht-control")] == [1, 3, 1]
        wait_for("each thread has its name", has_names)

    def test_cluster_clients_are_sent_to_the_advertised_address(self):
        node = self.node("--advertise-redis-cluster=outside.example:7001")
        with Connection(node.cluster_port) as redis:
            self.assertEqual(redis.call("CLUSTER", "SLOTS")[0][2][:2], [b"outside.example", 7001])

    def test_a_line_far_over_the_limit_is_refused_without_parsing(self):
        node = self.node()
        body = b'{"op":"put","key":"a","value":"' + b"v" * (100 << 20) + b'"}\n{"op":"put","key":"b","value":"1"}'
        answers = subprocess.check_output(["curl", "-s", "--data-binary", "@-", f"{address(node)}/batch"], input=body)
        self.assertRegex(answers, rb'(?s)"status":413.*--max-value-bytes.*"status":201')
        if b"__asan_init" not in Path(DHTD).read_bytes():  # the sanitizer keeps freed memory
            self.assertLess(node.peak_bytes(), 300 << 20)

    def test_each_command_of_an_unread_pipeline_over_the_limit_gets_a_reply(self):
        node = self.node("--max-batch-bytes=1M")
        commands = 5000
        with Connection(node.port) as redis:
            redis.call("SET", "k" * 10_000, "v" * 20_000)
        with socket.create_connection((HOST, node.port), 60) as pipeline:
            pipeline.sendall(encode("GET", "k" * 10_000) * commands)
            replies = [line[:200] for line in pipeline.makefile("rb") if line[:1] in (b"$", b"-")]
        self.assertEqual(len(replies), commands)
        self.assertIn(b"--max-batch-bytes", next(reply for reply in replies if reply.startswith(b"-")))
        self.assertTrue(replies[-1].startswith(b"-ERR"))
        self.servers.wait_for("the log tells it", lambda: "unread pipeline" in node.log())

    def test_an_unread_pipeline_goes_on_when_another_frees_its_memory(self):
        node = self.node("--max-memory=256M", "--idle-timeout=600")
        pipeline = memoryview(encode("ECHO", "x" * 1000) * 30_000)
        with Connection(node.port) as first, Connection(node.port, timeout=0.5) as second:
            first.socket.sendall(pipeline)
            with contextlib.suppress(TimeoutError):
                while pipeline:
                    pipeline = pipeline[second.socket.send(pipeline):]
            first.close()
            second.socket.settimeout(60)
            second.socket.sendall(pipeline)
            self.assertEqual(second.read_raw(), b"$1000\r\n" + b"x" * 1000 + b"\r\n")

    def test_answers_have_a_date_and_only_a_browser_is_led_to_the_page(self):
        url = f"http://{address(self.node())}/"
        open_url = urllib.request.build_opener(urllib.request.ProxyHandler({})).open
        with open_url(urllib.request.Request(url, headers={"Accept": "text/html"})) as answer:
            self.assertEqual(answer.url, url)
            self.assertRegex(answer.headers["Date"], r"^\w{3}, \d\d \w{3} \d{4} \d\d:\d\d:\d\d GMT$")
        browser = {"Accept": "text/html", "User-Agent": "Mozilla/5.0"}
        with open_url(urllib.request.Request(url, headers=browser)) as answer:
            self.assertEqual(answer.url, url + "ui/")


if __name__ == "__main__":
    unittest.main()
