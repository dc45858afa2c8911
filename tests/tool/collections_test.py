"""Large collections over HTTP, and in dht get, ls, du, watch and doctor."""
import base64
import json
import unittest

from harness.resp import Connection
from tool_case import BAD_USAGE, NO, REFUSED, ToolTest

COUNT = 5000
NAMES = [f"name-{i:05}" for i in range(COUNT)]


def lines_of(answer):
    assert answer.status == 200, (answer.status, answer.body)
    return [json.loads(line) for line in answer.body.splitlines()]


def fill_hash(node, key, megabytes):
    with Connection(node.port) as redis:
        for first in range(0, megabytes * 16, 8):
            assert redis.call("HSET", key, *(word for i in range(first, first + 8) for word in (i, "x" * 65536))) == 8


class LargeCollections(ToolTest):

    def setUp(self):
        super().setUp()
        self.a = self.node()
        self.redis = self.enterContext(Connection(self.a.port))
        self.redis.call("HSET", "hash", *(word for name in NAMES for word in (name, name.upper())))
        self.redis.call("SADD", "set", *NAMES)
        self.redis.call("ZADD", "ranks", *(word for i, name in enumerate(NAMES) for word in (i, name)))
        self.redis.call("ZADD", "index", *(word for name in NAMES for word in (0, name)))

    def members(self, target, method="GET"):
        return [line["member"] for line in lines_of(self.a.request(method, "/kv/" + target))]

    def test_a_cursor_visits_each_element_once(self):
        for target, name in (("hash?fields", "field"), ("set?members", "member"), ("ranks?scores", "member")):
            seen, cursor = [], "0"
            while cursor is not None:
                *page, last = lines_of(self.a.request("GET", f"/kv/{target}&limit=700&cursor={cursor}"))
                self.assertLess(len(page), 710)
                seen += [line[name] for line in page]
                cursor = last["next"]
            self.assertEqual(sorted(seen), NAMES)
            self.assertEqual(len(lines_of(self.a.request("GET", "/kv/" + target))), COUNT)

    def test_ranges_ranks_and_pops(self):
        self.assertEqual(self.members("ranks?scores&offset=10&limit=3"), NAMES[10:13])
        self.assertEqual(self.members("ranks?scores&reverse&offset=1&limit=2"), [NAMES[-2], NAMES[-3]])
        self.assertEqual(self.members("ranks?scores&by=score&above=7&max=9"), NAMES[8:10])
        self.assertEqual(self.members("index?scores&by=name&min=name-001&below=name-002&reverse&limit=2"),
                         [NAMES[199], NAMES[198]])
        self.assertEqual(self.a.get("/kv/ranks?rank=name-04000"), b"4000")
        self.assertEqual(self.members("ranks?scores&pop=2&reverse", "POST"), [NAMES[-1], NAMES[-2]])
        popped = self.members("set?members&pop=3", "POST")
        self.assertEqual(sorted(self.members("set?members") + popped), NAMES)
        self.assertEqual(json.loads(self.a.get("/kv/ranks?size"))["elements"], COUNT - 2)

    def test_only_a_request_for_summaries_gets_one(self):
        whole = self.a.get("/kv/hash")
        summary = {"type": "hash", "elements": COUNT, "bytes": len(whole)}
        self.assertEqual(json.loads(self.a.get("/kv/hash?summary")), summary)
        self.assertEqual(lines_of(self.a.request("GET", "/kv?prefix=hash&summaries"))[0]["summary"], summary)
        self.assertNotIn("summary", lines_of(self.a.request("GET", "/kv?prefix=hash&values"))[0])
        self.assertEqual(self.dht(self.a, "get", "hash"), whole)
        self.assertEqual(self.json(self.a, "du", "hash")["bytes"], len("hash") + len(whole))
        self.assertNotIn("summary", self.json(self.a, "watch", "hash", "--count=1"))
        self.assertRegex(self.dht(self.a, "ls", "ranks", "--values"), rb"^ranks\t\(large sorted set\) 5000 members, ")
        self.assertEqual(base64.b64decode(self.json(self.a, "ls", "hash", "--values")["value64"]), whole)

    def test_watches_follow_the_size(self):
        for arguments in (("set", "--count=2"), ("--prefix=set", "--count=3")):
            size = self.redis.call("SCARD", "set")
            watch = self.begin(self.a, "watch", *arguments)
            self.assertIn(b"(large set) %d members" % size, watch.stdout.readline())
            if arguments[0] != "set":
                self.assertIn(b"synced", watch.stdout.readline())
            self.redis.call("SPOP", "set")
            self.assertIn(b"(large set) %d members" % (size - 1), watch.stdout.readline())

    def test_get_prints_pages(self):
        for key in ("hash", "set", "ranks"):
            rows = self.dht(self.a, "get", key, "--table").decode().splitlines()[1:]
            self.assertEqual(sorted(row.split()[0] for row in rows), NAMES)
        self.assertEqual(self.dht(self.a, "get", "ranks", "--limit=2", "--cursor=7", says="--cursor 9 prints"),
                         b"MEMBER      SCORE\nname-00007  7\nname-00008  8\n")
        self.dht(self.a, "get", "ranks", "--cursor=x", code=BAD_USAGE, says="--cursor")

    def test_a_collection_above_the_limit_of_a_read(self):
        fill_hash(self.a, "huge", 33)
        for target in ("/kv/huge?fields", "/kv?values&prefix=huge", "/watch?values&prefix=huge"):
            answer = self.a.request("GET", target)
            self.assertEqual((answer.status, json.loads(answer.body)["error"]), (413, "too_large"), target)
            self.assertIn('"huge"', json.loads(answer.body)["message"])
        self.dht(self.a, "get", "huge", code=REFUSED, says="dht get --table")
        size = json.loads(self.a.get("/kv/huge?size"))["bytes"]
        head = self.a.request("HEAD", "/kv/huge")
        self.assertEqual(int(head.fields["Content-Length"]), size)
        for target in ("/kv/huge", "/kv/huge?fields"):
            self.assertEqual(self.a.request("GET", target, fields={"If-None-Match": head.fields["Etag"]}).status, 304)
            self.assertEqual(self.a.request("GET", target, fields={"If-Match": '"1"'}).status, 412)
            self.assertEqual(self.a.request("HEAD", target).status, 200)
        self.assertEqual(self.a.request("GET", "/kv/huge?members").status, 409)
        self.assertEqual(len(self.a.get("/kv/huge?field=7")), 65536)
        self.assertEqual(self.json(self.a, "du", "huge")["bytes"], len("huge") + size)
        self.assertIn(b"huge\t(large hash) 528 fields, 33.0 MiB", self.entries(self.a))

    def test_an_incomplete_import(self):
        value = base64.b64encode(self.a.get("/kv/set")).decode()
        self.a.request("POST", "/batch", json.dumps({"op": "slice", "key": "part", "first": True, "value64": value}))
        for method, target in (("GET", "/kv/part?size"), ("GET", "/kv/part?members"), ("GET", "/kv/part?member=a"),
                               ("PUT", "/kv/part?member=a"), ("GET", "/kv?values&prefix=part")):
            answer = self.a.request(method, target)
            self.assertEqual((answer.status, json.loads(answer.body)["error"]), (409, "incomplete"), target)
            self.assertIn('"part"', json.loads(answer.body)["message"])
        self.assertEqual(self.a.request("HEAD", "/kv/part").status, 409)
        self.dht(self.a, "get", "part", code=REFUSED, says="an import has stored only a part")
        self.assertIn(b"(incomplete set) 5000 members", self.dht(self.a, "ls", "part", "--values"))
        self.assertEqual(self.a.request("DELETE", "/kv/part").status, 204)


class HeavyCollection(ToolTest):

    def test_the_doctor_names_it(self):
        a, b = self.cluster(2, "--replicas=1")
        fill_hash(a, "heavy", 12)

        def findings():
            report = json.loads(self.dht(b, "doctor", "--json", code=NO))
            return [finding["message"] for finding in report["findings"] if finding["kind"] == "heavy_collection"]

        self.servers.wait_for("the finding", findings, pause=0.5)
        self.assertRegex(findings()[0], '^The collection "heavy" is too heavy to balance: it has 192 elements')


if __name__ == "__main__":
    unittest.main()
