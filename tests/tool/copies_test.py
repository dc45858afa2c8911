"""`dht set-copies`, what the other commands say about the minimum, and --refuse-after-leave."""
import unittest

from harness import resp
from tool_case import BAD_USAGE, REFUSED, UNAVAILABLE, ToolTest


class CopiesTest(ToolTest):

    def held_copies(self, node):
        return sum(member["primary"] + member["backup"] for member in node.status()["members"])

    def test_the_copies_go_up_and_down(self):
        a, b, _ = self.cluster(3)
        self.fill(a, 500)
        self.dht(a, "set-copies", code=BAD_USAGE, says="--replicas")
        self.dht(a, "set-copies", "--min", "2", code=BAD_USAGE, says="less than the number of copies")
        self.dht(a, "set-copies", "--replicas", "1", code=REFUSED, says="--force")
        self.assertEqual(a.status()["protocol"], 2)

        self.assertIn(b"up to 3 copies, at least 2", self.dht(a, "set-copies", "--replicas", "3", "--min", "2"))
        self.assertEqual(self.held_copies(a), 3 * 64)
        self.assertIn("up to 3 copies, at least 2", self.status_text(a))
        self.assertNotIn("release", self.status_text(a))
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

    def test_a_node_that_has_left_refuses_clients_until_it_joins_again(self):
        a = self.node()
        b = self.node("--refuse-after-leave", join=a)
        self.dht(a, "put", "key", "value")
        self.dht(b, "leave")
        self.assertFalse(b.is_ready())
        self.dht(b, "put", "key", "unseen", code=UNAVAILABLE, says="has left its cluster")
        with resp.Connection(b.redis_port) as redis:
            self.assertIsInstance(redis.call("GET", "key"), resp.Error)
            self.assertIsInstance(redis.call("PUBLISH", "channel", "unseen"), resp.Error)
        self.dht(b, "join", f"127.0.0.1:{a.port}")
        self.assertEqual(self.dht(b, "get", "key"), b"value")


if __name__ == "__main__":
    unittest.main()
