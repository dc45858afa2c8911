"""dht plan leave takes each word that dhtd remove-host takes, and means the same host."""
import re
import shutil
import subprocess
import unittest

from harness import HOST, free_ports
from tool_case import DHTD, REFUSED, ToolTest


class PlanNamesTest(ToolTest):

    def setUp(self):
        super().setUp()
        self.ports = free_ports(4)
        addresses = [f"localhost:{self.ports[0]}", *(f"{HOST}:{port}" for port in self.ports[1:])]
        self.site = self.directory / "site"
        subprocess.run([DHTD, "make-cluster", self.site, *addresses], check=True, capture_output=True)
        # The operator has renamed the nodes, so only their addresses tell their folders.
        self.nodes = []
        for number, (address, port) in enumerate(zip(addresses, self.ports, strict=True)):
            self.nodes.append(self.node(f"--advertise={address}", name=f"node-{number}", port=port,
                                        join=self.nodes[0] if self.nodes else None))
        self.dht(self.nodes[0], "status", "--wait", "healthy", "--members", "4")

    def port_removed_by(self, word):
        copy = self.directory / "copy"
        shutil.rmtree(copy, ignore_errors=True)
        shutil.copytree(self.site, copy)
        subprocess.run([DHTD, "remove-host", copy, word], check=True, capture_output=True)
        [config] = copy.glob("*/dhtd.conf.removed")
        return int(re.search(r"^port = (\d+)", config.read_text(), re.MULTILINE)[1])

    def test_names(self):
        node, ports = self.nodes[0], self.ports
        for word in ("localhost", f"LocalHost:{ports[0]}", f"{HOST}-{ports[1]}", f"{HOST}:{ports[2]}",
                     f"http://{HOST}:{ports[3]}/"):
            members = self.json(node, "plan", "leave", word)["members"]
            self.assertEqual([member["name"] for member in members if member["copies_after"] == 0],
                             [f"node-{ports.index(self.port_removed_by(word))}"], word)
        listing = f'The members are "node-0" at localhost:{ports[0]}, "node-1" at {HOST}:{ports[1]}'
        self.dht(node, "plan", "leave", "db9", code=REFUSED, says=f'No member has the name or address "db9". {listing}')
        self.dht(node, "plan", "leave", HOST, code=REFUSED, says=f'Several members run on the host "{HOST}". {listing}')
        self.dht(node, "leave", "localhost", code=REFUSED, says=f'No member has the name "localhost". {listing}')


if __name__ == "__main__":
    unittest.main()
