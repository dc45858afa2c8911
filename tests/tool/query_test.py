"""Queries as HTTP libraries send them: a plus for a blank, and durations with units."""
import json
import unittest
from urllib.parse import quote, urlencode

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

    def test_by_default_a_plus_is_a_blank_but_deletes_nothing(self):
        node = self.node_with_cities()
        self.check_tool_is_unambiguous(node)
        self.assertEqual(self.listed(node, "prefix=New+York/"), ["New York/a"])
        self.assertEqual(node.get("/kv/New+York/b"), b"1")
        refusal = node.request("DELETE", "/kv?prefix=New+York/")
        self.assertEqual(refusal.refusal(), (400, "bad_request"))
        self.assertIn(b"%2B for a plus sign", refusal.body)
        self.assertEqual(len(self.entries(node)), 2)
        self.assertEqual(node.request("DELETE", "/kv?prefix=New%2BYork/").status, 200)
        self.assertEqual(self.entries(node), {b"New York/a\t1"})

    def test_an_explicit_choice_also_holds_for_a_deletion(self):
        for mode, meant, other in (("plus", "New+York/b", "New York/a"), ("blank", "New York/a", "New+York/b")):
            node = self.node_with_cities(f"--query-plus={mode}")
            self.assertEqual(self.listed(node, "prefix=New+York/"), [meant])
            self.assertEqual(node.request("DELETE", "/kv?prefix=New+York/").status, 200)
            self.assertEqual(self.listed(node, ""), [other])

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

    def test_an_unknown_parameter_changes_nothing(self):
        a, b = self.cluster(2)
        with a.redis() as redis:
            redis.call("HSET", "hash", "x", 1, "y", 2)
        self.dht(a, "put", "k", "v")
        entries = self.entries(a)
        for line in ("DELETE /db/hash?field=x", "DELETE /db/k?dry-run=true", "PUT /db/k?tll=5", "PUT /db/k?db=1",
                     "GET /db/k?db=1", "GET /db/hash?field=x", "GET /db/hash?fields", "GET /db/k?member=x",
                     "GET /db?db=1", "GET /dht/leave?dry-run=true", "POST /dht/leave?dry-run=true",
                     "POST /dht/leave?force=maybe", "POST /dht/join?dry-run=true",
                     f"POST /dht/forget?name={a.name}&dry-run=true", "POST /dht/recover?force=true&dry-run=true",
                     "POST /dht/raise-protocol?dry-run=true"):
            method, target = line.split()
            body = a.address if method == "PUT" or "join" in target else ""
            self.assertEqual(b.request(method, target, body).refusal(), (400, "bad_request"), line)
        self.assertEqual((b.members(), self.entries(b)), ([a.name, b.name], entries))
        self.assertEqual(b.get("/db/k?against-caches=1"), b"v")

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
