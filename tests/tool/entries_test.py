"""dht get, put, del, add, ls and watch."""
import signal
import unittest

from tool_case import BAD_USAGE, NO, NOWHERE, OUTCOME_UNKNOWN, REFUSED, UNAVAILABLE, ToolTest


class Entries(ToolTest):

    def setUp(self):
        super().setUp()
        self.a = self.node()

    def test_keys_and_values_are_any_bytes(self):
        for text in (b"..", b"a/../b", b"a b+c?d#e%", b"\xff\n", b"-x", b"status", b"[a,b]", b"++", b"{}", b'"a"'):
            self.dht(self.a, "put", "--", text, text)
            self.assertEqual(self.dht(self.a, "get", "--", text), text)
        self.assertIn(b"\xff\\x0a\t\xff\\x0a", self.entries(self.a))
        self.dht(self.a, "put", "put", stdin=bytes(range(256)))
        self.assertEqual(self.dht(self.a, "get", "put"), bytes(range(256)))
        self.dht(self.a, "put", "k", "--", "-x")
        self.assertEqual(self.dht(self.a, "get", "k"), b"-x")
        self.dht(self.a, "put", "k", "", stdin=b"not the value")
        self.assertEqual(self.dht(self.a, "get", "k"), b"")

    def test_conditions_and_absent_keys_answer_no(self):
        self.dht(self.a, "get", "k", code=NO, says="no entry")
        version = self.json(self.a, "put", "k", "1", "--if-absent")["version"]
        self.dht(self.a, "put", "k", "2", "--if-absent", code=NO)
        self.dht(self.a, "del", "k", "--if-version", "1", code=NO)
        self.assertEqual(self.json(self.a, "get", "k"), {"key": "k", "version": version, "value": "1"})
        self.dht(self.a, "del", "k", "--if-version", version)
        self.dht(self.a, "get", "k", code=NO)

    def test_counters_and_time_to_live(self):
        self.assertEqual(self.dht(self.a, "add", "n", "--ttl", "1000"), b"1\n")
        self.assertEqual(self.dht(self.a, "add", "n", "-5"), b"-4\n")
        self.dht(self.a, "put", "n", "text", "--keep-ttl")
        self.assertTrue(800 < self.json(self.a, "get", "n")["ttl"] <= 1000)
        self.dht(self.a, "add", "n", code=REFUSED, says="integer")
        self.dht(self.a, "put", "n", "v", "--ttl", "soon", code=BAD_USAGE, says="ttl")

    def test_expire_changes_only_the_ttl(self):
        self.dht(self.a, "expire", "k", "1h", code=NO)
        first = self.json(self.a, "put", "k", "v")["version"]
        renewed = self.json(self.a, "expire", "k", "1h", "--if-version", first)
        self.assertEqual(renewed["ttl"], 3600)
        self.dht(self.a, "expire", "k", "1", "--if-version", first, code=NO)
        self.dht(self.a, "expire", "k", "1", "--db=3", code=NO)
        self.dht(self.a, "expire", "k", "0", code=BAD_USAGE, says="above 0")
        for query, body in (("", ""), ("?ttl=1", "new"), ("?ttl=1&field=f", ""), ("?keep-ttl", "")):
            self.assertEqual(self.a.request("PATCH", "/kv/k" + query, body).status, 400)
        entry = self.json(self.a, "get", "k")
        self.assertEqual((entry["value"], entry["version"]), ("v", renewed["version"]))
        self.assertGreater(entry["ttl"], 3000)
        self.assertIn(b'operation="expire"', self.a.get("/metrics"))

    def test_listing(self):
        self.fill(self.a, 12)
        self.assertEqual(sorted(self.dht(self.a, "ls", "key-1").split()), [b"key-1", b"key-10", b"key-11"])
        self.assertEqual(self.json(self.a, "ls", "--limit", "1").keys(), {"key", "version"})

    def test_a_value_that_is_taken_for_an_option_does_not_empty_the_entry(self):
        self.dht(self.a, "put", "k", "kept")
        for arguments in (["-q"], ["--json"], []):
            self.dht(self.a, "put", "k", *arguments, stdin=b"", code=BAD_USAGE, says="standard input is empty")
        self.assertEqual(self.dht(self.a, "get", "k"), b"kept")
        self.dht(self.a, "put", "k", "-q", stdin=b"piped")
        self.assertEqual(self.dht(self.a, "get", "k"), b"piped")
        self.dht(self.a, "put", "k", "--", "-q")
        self.assertEqual(self.dht(self.a, "get", "k"), b"-q")

    def test_watch_goes_on_after_a_restart_but_not_in_another_cluster(self):
        b = self.node(join=self.a)
        watch = self.begin(b, "watch", "k")
        self.assertEqual(watch.stdout.readline(), b"\n")
        self.dht(self.a, "put", "k", "one")
        self.assertEqual(watch.stdout.readline(), b"one\n")
        b.stop()
        b = self.node(join=self.a, port=b.port)
        self.dht(self.a, "put", "k", "two")
        self.assertEqual(watch.stdout.readline(), b"two\n")
        self.servers.wait_until_safe([self.a, b])
        self.dht(b, "leave")
        self.dht(b, "recover", "--force")
        for node in (self.a, b):  # the read may wait at either node
            self.dht(node, "put", "k", "two")
        self.assertEqual(self.end(watch, UNAVAILABLE, "another table"), b"")
        self.assertEqual(self.dht(self.a, "watch", "k", "--count", "1"), b"two\n")

    def test_only_a_write_that_was_sent_has_an_unknown_outcome(self):
        self.dht(NOWHERE, "add", "n", code=UNAVAILABLE, says=f"Cannot reach {NOWHERE}")
        self.dht(self.a, "put", "k", stdin=bytes(2_000_000), code=REFUSED)
        self.a.process.send_signal(signal.SIGSTOP)
        read, write = (self.begin(self.a, command, "n", "--timeout", "1") for command in ("get", "add"))
        self.end(read, UNAVAILABLE)
        self.end(write, OUTCOME_UNKNOWN)


unittest.main()
