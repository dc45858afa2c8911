"""The default memory limit of a node without a data directory."""
import re
import unittest

from tool_case import ToolTest


class MemoryLimitTest(ToolTest):

    def memory_limit_of(self, node):
        self.servers.wait_for_log(node, "only in memory")
        return re.search(r"only in memory \(option --data-dir\)(?:, up to (\S+ \S+))?", node.log())[1]

    def test_a_node_in_memory_has_a_limit_unless_that_is_turned_off(self):
        self.assertIsNotNone(self.memory_limit_of(self.node()))
        self.assertIsNone(self.memory_limit_of(self.node("--max-memory=0")))

    def test_the_default_limit_follows_that_of_the_process(self):
        size, unit = self.memory_limit_of(self.node(wrapper=("prlimit", f"--data={1 << 30}"))).split()
        self.assertEqual(unit, "MiB")
        self.assertTrue(128 <= float(size) < 1024, size)

    def test_a_node_with_many_threads_refuses_puts_before_it_runs_out_of_memory(self):
        limits = ("prlimit", f"--data={600 << 20}", f"--stack={8 << 20}")
        node = self.servers.start_node("--threads=32", "--partitions=64", "--lease=3000", wrapper=limits)
        clients = [self.enterContext(node.http()) for _ in range(32)]
        value = b"x" * 100_000
        stored = 0
        while (status := clients[stored % 32].request("PUT", f"/kv/{stored}", value).status) == 201:
            stored += 1
        self.assertEqual(status, 507)
        self.assertGreater(stored, 100)
        self.assertEqual(node.get("/kv/0"), value)


if __name__ == "__main__":
    unittest.main()
