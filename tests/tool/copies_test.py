"""`dht set-copies`, the default number of copies, and what the other commands say about the minimum."""
import unittest

from tool_case import BAD_USAGE, REFUSED, UNAVAILABLE, ToolTest


class CopiesTest(ToolTest):

    def held_copies(self, node):
        return sum(member["primary"] + member["backup"] for member in node.status()["members"])

    def test_a_new_cluster_has_three_copies_unless_it_evicts(self):
        self.assertEqual(self.held_copies(self.cluster(3)[0]), 3 * 64)
        cache = self.node("--when-full=evict", "--max-memory=64M")
        self.assertEqual([node.status()["replicas"] for node in (cache, self.node(join=cache))], [2, 2])

    def test_the_default_minimum_follows_the_members_until_it_is_set(self):
        a, b, c = self.cluster(3)
        self.servers.wait_for("the minimum rises", lambda: "at least 2 (automatic)" in self.status_text(a))
        self.dht(a, "put", "key", "value")
        self.dht(a, "leave", b.name, c.name)
        self.assertIn("at least 1 (automatic)", self.status_text(a))
        self.assertEqual(self.dht(a, "get", "key"), b"value")
        self.assertEqual(self.dht(a, "set-copies", "--min", "1"), b"The cluster keeps up to 3 copies, at least 1.\n")
        self.assertFalse(a.status()["min_copies_automatic"])

    def test_the_copies_go_up_and_down(self):
        a = self.unraised_node("--replicas=2")
        b, c = self.node(join=a), self.node(join=a)
        self.servers.wait_until_safe([a, b, c])
        self.fill(a, 500)
        self.dht(a, "set-copies", code=BAD_USAGE, says="--replicas")
        self.dht(a, "set-copies", "--min", "2", code=BAD_USAGE, says="less than the number of copies")
        self.dht(a, "set-copies", "--replicas", "1", code=REFUSED, says="--force")

        self.assertIn(b"up to 3 copies, at least 2", self.dht(a, "set-copies", "--replicas", "3", "--min", "2"))
        self.assertEqual(self.held_copies(a), 3 * 64)
        self.assertIn("up to 3 copies, at least 2", self.status_text(a))
        self.assertEqual(a.status()["protocol"], 6)
        self.assertIn(b"up to 3 copies, at least 2", self.dht(a, "where", "key-1"))
        self.assertIn(b"\ndhtd_min_copies 2\n", a.get("/metrics"))

        self.dht(b, "set-copies", "--replicas", "1", "--min", "1", "--force")
        self.assertEqual(self.held_copies(b), 64)
        self.assertEqual(len(self.entries(b)), 500)

    def test_a_cluster_at_its_minimum_lets_nobody_go_and_below_it_says_why_it_refuses(self):
        a, b = self.cluster(2)
        self.dht(a, "set-copies", "--replicas", "3", "--min", "2")
        self.dht(a, "put", "key", "value")
        self.assertIsNone(a.get("/dht/safe-to-stop"))
        self.dht(a, "stop-next", "--timeout", "0.5", code=UNAVAILABLE, says="below the minimum of 2")
        self.dht(b, "leave", code=UNAVAILABLE, says="needs 2 other members")

        b.kill()
        self.servers.wait_for("a is not ready", lambda: not a.is_ready())
        self.assertIn("needs 2 running members", self.status_text(a))
        self.assertIn(b"below the minimum", self.dht(a, "where", "key"))
        self.assertIn(b"\ndhtd_partitions_below_minimum ", a.get("/metrics"))
        self.dht(a, "set-copies", "--min", "1")
        self.assertEqual(self.dht(a, "get", "key"), b"value")


if __name__ == "__main__":
    unittest.main()
