"""Queries as HTTP libraries send them: a plus for a blank, and durations with units."""
import json
import unittest
from urllib.parse import quote, urlencode

from harness import wait_for
from tool_case import ToolTest


class QueryTest(ToolTest):

    def node_with_cities(self, *options):
        node = self.node(*options)
        for key in ("New York/a", "New+York/b"):
            node.request("PUT", "/kv/" + quote(key, safe="+"), b"1")
        return node

    def listed(self, node, query):
        *entries, _ = node.request("GET", f"/kv?{query}").body.splitlines()
        return [json.loads(entry)["key"] for entry in entries]

    def check_tool_is_unambiguous(self, node):
        self.assertEqual(self.dht(node, "ls", "New York/"), b"New York/a\n")
        self.assertEqual(self.dht(node, "ls", "New+York/"), b"New+York/b\n")

    def test_by_default_a_plus_stays_and_the_first_one_is_logged(self):
        node = self.node_with_cities()
        self.check_tool_is_unambiguous(node)
        node.request("GET", "/healthz?a+b")
        node.request("GET", "/dht/where?key=New+York")
        self.assertEqual(self.listed(node, "prefix=New+York/"), ["New+York/b"])
        self.dht(node, "raise-protocol")
        wait_for("a later line is logged", lambda: "audit: " in node.log())
        warning, = (line for line in node.log().splitlines() if "a + in the query" in line)
        self.assertRegex(warning, "/dht/where by a client at .* --query-plus=blank")
        self.assertNotIn("York", warning)

    def test_with_the_option_a_plus_is_a_blank(self):
        node = self.node_with_cities("--query-plus=blank")
        self.check_tool_is_unambiguous(node)
        self.assertEqual(self.listed(node, urlencode({"prefix": "New York/"})), ["New York/a"])
        self.assertEqual(self.listed(node, urlencode({"prefix": "New+York/"})), ["New+York/b"])
        with node.redis() as redis:
            redis.call("SELECT", 1)
            redis.call("SADD", "drinks", "red wine", "red+wine")
            node.request("DELETE", "/kv/drinks?" + urlencode({"db": 1, "member": "red wine"}))
            self.assertEqual(redis.call("SMISMEMBER", "drinks", "red wine", "red+wine"), [0, 1])
        self.assertNotIn("a + in the query", node.log())

    def test_durations_may_have_units(self):
        node = self.node()
        with node.redis() as redis:
            for key, query in (("text", "ttl=5h"), ("hash", "field=f&ttl=4h60m")):
                node.request("PUT", f"/kv/{key}?{query}", b"1")
                self.assertEqual(round(redis.call("TTL", key) / 3600), 5)
        self.assertEqual(node.request("GET", "/kv/absent?wait=1ms", fields={"If-None-Match": '"0"'}).status,
                         node.request("GET", "/kv/absent?wait=0.001", fields={"If-None-Match": '"0"'}).status)
        self.assertIn(b"up to 3600", node.request("GET", "/kv/text?wait=61m").body)


if __name__ == "__main__":
    unittest.main()
