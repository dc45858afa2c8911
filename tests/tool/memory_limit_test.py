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


if __name__ == "__main__":
    unittest.main()
