"""What an operator sees of weights and of a lack of room."""
import unittest

from harness import resp
from tool_case import BAD_USAGE, REFUSED, UNAVAILABLE, ToolTest

SMALL = ("--max-memory=8M", "--max-value-bytes=8K")


class RoomTest(ToolTest):

    def wait_for_report(self, node, text):
        self.servers.wait_for(f"the status says: {text}", lambda: text in self.status_text(node))

    def test_a_leave_that_does_not_fit_is_announced_and_needs_force(self):
        a, _, c = self.cluster(3, *SMALL, "--replicas=2")
        self.wait_for_report(a, "There is room for the loss of any one member.")
        self.fill(a, 2100, value_bytes=4000)
        self.wait_for_report(a, "No room for the loss of member")
        self.assertEqual(self.dht(a, "stop-next", says="Warning: No room").count(b"\n"), 1)
        self.dht(a, "plan", "leave", c.name, says="would not fit")
        self.dht(c, "leave", code=REFUSED, says="--force")

        self.dht(c, "leave", "--force")
        self.wait_for_report(a, "a copy. No member has room")
        self.dht(a, "stop-next", "--timeout", "0", code=UNAVAILABLE, says="Add a member")

    def test_a_full_member_is_healthy_but_the_first_line_says_that_it_refuses_puts(self):
        node = self.node(*SMALL)
        with resp.Connection(node.redis_port) as redis:
            self.assertTrue(any(isinstance(redis.call("SET", f"k{i}", "v" * 8000), resp.Error) for i in range(2000)))
        self.wait_for_report(node, "Healthy, but puts are refused")
        self.assertRegex(self.dht(node, "status", "--wait", "healthy").decode(), r" 7\.\d MiB +0 B\n")
        self.assertIn(b"\ndhtd_space_free_bytes 0\n", node.get("/metrics"))

    def test_a_heavy_tag_is_named_by_its_partition_in_the_warning_and_in_du(self):
        node = self.node(*SMALL, "--replicas=1")
        with resp.Connection(node.redis_port) as redis:
            redis.call("SET", "a{light}", "12")
            redis.call("SET", "untagged{}", "1")
            self.assertTrue(any(isinstance(redis.call("SET", f"{i}{{heavy}}", "v" * 8000), resp.Error)
                                for i in range(2000)))
        partition = self.json(node, "where", "{heavy}")["partition"]
        self.wait_for_report(node, f"Its largest partition is {partition} (")
        self.assertIn("cannot be split", node.status()["warnings"][0]["message"])
        self.assertEqual(node.status()["partition_sizes"]["largest"][0]["partition"], partition)
        self.assertRegex(self.dht(node, "du", "--tags").decode(),
                         rf"PARTITION +TAG\n.* MiB +0 +{partition} +\{{heavy}}\n +1 +11 B +0 +\(no tag\)\n")
        self.assertEqual(self.json(node, "du", "--tags", "a")["tags"],
                         [{"db": 0, "tag": "light", "partition": self.json(node, "where", "{light}")["partition"],
                           "entries": 1, "bytes": 10}])
        self.dht(node, "du", "--tags", "--separators=/", code=BAD_USAGE)

    def test_a_plan_and_a_join_follow_the_weights(self):
        a = self.node("--replicas=1", "--weight=150")
        self.servers.wait_for("the weight is reported", lambda: a.status()["members"][0]["weight"])
        self.dht(a, "plan", "join", "--weight", "0", code=BAD_USAGE)
        self.assertEqual(self.json(a, "plan", "join", "--weight", "50")["copies"], 16)
        self.node("--weight=50", join=a)
        self.servers.wait_for("the shares follow the weights",
                              lambda: {m["weight"]: m["primary"] for m in a.status()["members"]} == {150: 48, 50: 16})


if __name__ == "__main__":
    unittest.main()
