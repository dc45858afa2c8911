"""A node with --replace-damaged gets new copies without a command. tests/disks has the other files and faults."""
import unittest

from tool_case import ToolTest


class ReplacementTest(ToolTest):

    def test_a_directory_without_its_manifest_is_replaced(self):
        nodes = first, _, victim = self.cluster(3, on_disk=True)
        self.dht(first, "status", "--wait=healthy", "--members=3")
        self.servers.wait_for("all members vote", lambda: len(first.status()["voters"]) == 3)
        self.fill(first, 300)
        entries = self.entries(first)
        origin, cluster = victim.data_directory / "origin", first.status()["cluster"]
        self.servers.wait_for("the directory names its cluster",
                              lambda: origin.exists() and cluster in origin.read_text())
        victim.kill()
        for path in victim.data_directory.glob("MANIFEST-*"):
            path.unlink()
        victim.start("--replace-damaged")
        self.servers.wait_for("the old files are deleted", lambda: "deleted the damaged files" in victim.log())
        self.servers.wait_until_safe(nodes)
        self.assertIn("which CURRENT names, is missing", victim.log())
        self.assertEqual(list(victim.data_directory.glob("set-aside*")), [])
        self.assertEqual(self.entries(victim), entries)
        self.servers.wait_for("the status names the replacement",
                              lambda: "replaced its damaged data directory" in self.status_text(first))


unittest.main()
