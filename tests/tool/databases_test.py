"""Hashes, sets, sorted sets and databases in the tool."""
import json
import unittest

from harness.resp import Connection
from tool_case import BAD_USAGE, NO, ToolTest


class DatabasesTest(ToolTest):

    def test_hashes_and_sets_are_tables_for_people_and_bytes_for_scripts(self):
        node = self.node()
        with Connection(node.port) as redis:
            redis.call("HSET", "user", "name", "Anna, \x1b", "visits", 3)
            redis.call("SADD", "tags", "b", b"\xff")
        self.assertEqual(self.dht(node, "get", "user", "--table"), b"FIELD   VALUE\nname    Anna, \\x1b\nvisits  3\n")
        self.assertEqual(self.dht(node, "get", "tags", "--table"), b"MEMBER\nb\n\\xff\n")
        self.assertEqual(self.entries(node), {b"user\t(hash) name=Anna\\x2c \\x1b, visits=3", b"tags\t(set) b, \\xff"})
        self.assertEqual(self.dht(node, "watch", "tags", "--count=1"), b"(set) b, \\xff\n")
        self.assertEqual(self.dht(node, "get", "user"), node.get("/kv/user"))
        self.assertIn("value64", self.json(node, "get", "user"))

    def test_sorted_sets_are_tables_for_people_and_bytes_for_scripts(self):
        node = self.node()
        with Connection(node.port) as redis:
            redis.call("ZADD", "ranks", "inf", "top", 0.1, "a, b", "-inf", b"\xff", 1700000000000, "now")
        self.assertEqual(self.dht(node, "get", "ranks", "--table"),
                         b"MEMBER  SCORE\n\\xff    -inf\na, b    0.1\nnow     1700000000000\ntop     inf\n")
        self.assertEqual(self.entries(node),
                         {b"ranks\t(sorted set) \\xff=-inf, a\\x2c b=0.1, now=1700000000000, top=inf"})
        self.assertEqual(self.dht(node, "get", "ranks"), node.get("/kv/ranks"))

    def test_each_command_reaches_the_database_that_redis_clients_select(self):
        node = self.node()
        self.dht(node, "put", "zero", "0")
        self.dht(node, "put", "--db=3", "cache:page", "html")
        self.assertEqual(self.dht(node, "add", "--db=3", "count"), b"1\n")
        with Connection(node.port) as redis:
            self.assertEqual([redis.call("DBSIZE"), redis.call("SELECT", 3), redis.call("GET", "cache:page")],
                             [1, "OK", b"html"])
        self.assertEqual(self.dht(node, "ls", "--limit=1"), b"zero\n")
        self.assertEqual(self.dht(node, "ls", "--db=3", "--sort"), b"cache:page\ncount\n")
        self.assertEqual(len(self.dht(node, "ls", "--json").splitlines()), 4)
        self.assertEqual(self.json(node, "ls", "--db=3", "cache")["key"], "cache:page")
        self.assertEqual(self.json(node, "where", "--db=3", "count"),
                         json.loads(node.get("/dht/where?key=%FFdht-database-03count")))
        self.assertRegex(self.dht(node, "watch", "--prefix", "", "--count=2"), b"^put\tzero\t0\nsynced")
        self.assertRegex(self.dht(node, "watch", "--db=3", "--prefix=ca", "--count=2"), b"^put\tcache:page\thtml\nsy")
        self.dht(node, "del", "--db=3", "count")
        self.dht(node, "get", "--db=3", "count", code=NO)
        self.dht(node, "get", "--db=16", "count", code=BAD_USAGE)


if __name__ == "__main__":
    unittest.main()
