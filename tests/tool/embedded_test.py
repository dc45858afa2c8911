"""The tool and the page against a cluster of programs that embed dht::Server. Meson names one in EMBEDDED_SERVER."""
import json
import os
import subprocess
import unittest

from harness.nodes import Servers
from tool_case import NODE_OPTIONS, ToolTest, address


class EmbeddedTest(ToolTest):

    def test_status_export_and_page_need_no_dhtd(self):
        servers = self.enterContext(Servers(os.environ["EMBEDDED_SERVER"]))
        nodes = servers.start_cluster(3, *NODE_OPTIONS)
        for visits, node in enumerate(nodes, 1):
            answer = subprocess.check_output(["curl", "-s", "-X", "POST", f"{address(node)}/visits/home"], text=True)
            self.assertEqual(answer, f"{visits}\n")
        self.assertEqual(len(self.json(nodes[0], "status")["members"]), 3)
        self.assertIn(b"<html", nodes[1].get("/ui/"))
        nodes[0].stop()
        self.dht(nodes[2], "export", str(self.directory / "export"))
        entry = json.loads((self.directory / "export").read_text().splitlines()[1])
        self.assertEqual((entry["key"], entry["value"]), ("/visits/home", "3"))


if __name__ == "__main__":
    unittest.main()
