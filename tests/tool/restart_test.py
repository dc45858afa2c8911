"""What clients see while nodes restart, or while their files are rewritten."""
import concurrent.futures
import contextlib
import os
import subprocess
import threading
import unittest

from harness import PATIENCE
from harness.clients import HttpClient
from harness.resp import Connection, Error
from tool_case import DHTD, REFUSED, ToolTest, address

DISK = bool(os.environ.get("HAS_ROCKSDB"))


def repeat_command(port, command, has_begun):
    """Returns the errors among the replies, when the node has closed the connection."""
    errors = []
    with Connection(port) as connection, contextlib.suppress(ConnectionError, EOFError):
        while True:
            reply = connection.call(*command)
            errors += [reply] if isinstance(reply, Error) else []
            has_begun.set()
    return errors


def repeat_request(port, target, has_begun):
    """Returns the failures among the answers, when the node has announced the end of the connection."""
    failures = []
    with HttpClient(port) as connection:
        while True:
            answer = connection.request("POST" if "add" in target else "GET", target)
            failures += [answer.body] if answer.status != 200 else []
            has_begun.set()
            if answer.fields.get("Connection") == "close":
                return failures


class RestartTest(ToolTest):

    def check_stop(self, on_disk):
        first, *_ = self.cluster(3, on_disk=on_disk)
        commands = [("PUBLISH", "news", "hello"), ("PUBSUB", "NUMSUB", "news"), ("INCR", "sum"), ("INFO",)]
        clients = [*((repeat_command, command) for command in commands),
                   *((repeat_request, target) for target in ("/kv/count?add=1", "/dht/status", "/metrics"))]
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as executor:
            running = []
            for repeat, what in clients:
                has_begun = threading.Event()
                running.append(executor.submit(repeat, first.port, what, has_begun))
                self.assertTrue(has_begun.wait(PATIENCE))
            first.stop()
            self.assertEqual([client.result() for client in running], [[]] * len(clients))

    def test_no_request_fails_at_a_stopping_node_in_memory(self):
        self.check_stop(on_disk=False)

    @unittest.skipUnless(DISK, "needs RocksDB")
    def test_no_request_fails_at_a_stopping_node_on_disk(self):
        self.check_stop(on_disk=True)

    @unittest.skipUnless(DISK, "needs RocksDB")
    def test_info_names_its_port_and_counts_the_ttls_after_a_restart(self):
        node = self.node(on_disk=True)
        with Connection(node.port) as redis:
            for number in range(30):
                redis.call("SET", number, "v", *(("EX", 3600) if number % 3 else ()))
        node.kill()
        again = self.node(name=node.name, port=node.port, on_disk=True)
        for port in again.ports:
            with Connection(port) as redis:
                self.assertIn(b"tcp_port:%d\r\n" % port, redis.call("INFO"))
        with Connection(again.port) as redis:
            redis.call("PERSIST", 1)
            self.servers.wait_for("the TTLs are counted", lambda: b"keys=30,expires=19," in redis.call("INFO"))

    def cluster_without_seeds(self):
        nodes = [self.node() for _ in range(3)]
        for node in nodes[1:]:
            self.dht(node, "join", address(nodes[0]))
        self.servers.wait_until_safe(nodes)
        self.dht(nodes[0], "put", "key", "value")
        return nodes

    def test_a_member_without_seeds_rejoins_after_a_crash_and_after_a_stop(self):
        nodes = a, b, _ = self.cluster_without_seeds()
        for node, end in ((a, a.kill), (b, b.stop)):
            end()
            node.start()
            self.servers.wait_until_safe(nodes)
            self.assertEqual(self.dht(node, "get", "key"), b"value")

    def test_no_node_rejoins_after_an_explicit_leave_or_under_another_name(self):
        a, b, c = self.cluster_without_seeds()
        self.dht(c, "leave")
        self.servers.wait_until_safe([a, b])
        b.stop()
        stranger = self.node(port=b.port)
        c.kill()
        c.start()
        self.servers.wait_for("the former member is ready", c.is_ready)
        for node in (stranger, c):
            self.assertEqual((self.entries(node), node.members()), (set(), [node.name]))
        self.assertEqual(a.members(), [a.name])

    def test_watches_go_on_with_the_new_token_of_their_file(self):
        tokens, own = self.directory / "tokens", self.directory / "own"

        def replace_token():
            fresh = self.directory / "fresh"
            command = [DHTD, "make-token", fresh, "app", "write"]
            own.write_bytes(subprocess.check_output(command, stderr=subprocess.PIPE))
            fresh.replace(tokens)

        replace_token()
        node = self.node(f"--tokens={tokens}")
        option = f"--token-file={own}"
        self.dht(node, option, "put", "a/key", "old")
        of_key, of_prefix = (self.begin(node, option, "watch", what) for what in ("a/key", "--prefix=a/"))
        self.assertEqual(of_key.stdout.readline(), b"old\n")
        self.assertEqual(of_prefix.stdout.readline(), b"put\ta/key\told\n")
        tokens.write_bytes(b"")
        self.servers.wait_for("the node has seen the empty file", lambda: "is empty" in node.log())
        self.dht(node, option, "get", "a/key")
        replace_token()
        self.servers.wait_for("the node has the new token", lambda: "now using the changed tokens" in node.log())
        self.dht(node, option, "put", "a/key", "new")
        self.assertEqual(of_key.stdout.readline(), b"new\n")
        self.assertIn(b"put\ta/key\tnew\n", iter(of_prefix.stdout.readline, b""))
        tokens.write_text("# nobody\n", encoding="utf-8")
        self.end(of_prefix, code=REFUSED)

    @unittest.skipUnless(DISK, "needs RocksDB")
    def test_an_orderly_stop_leaves_no_large_log_to_replay(self) -> None:
        node = self.node("--write-buffer=128M", on_disk=True)
        self.fill(node, 1000, value_bytes=10_000)
        node.stop()
        self.assertLess(sum(log.stat().st_size for log in node.data_directory.glob("*.log")), 1 << 20)
        node.start()
        self.servers.wait_until_safe([node])
        self.assertEqual(len(self.entries(node)), 1000)


if __name__ == "__main__":
    unittest.main()
