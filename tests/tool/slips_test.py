"""An operator's slips in the cluster of make-cluster. tests/package/first_year.sh makes them under systemd."""
import os
import shutil
import subprocess
import unittest
from unittest import mock

from harness import HOST
from harness.site import Site
from tool_case import DHTD, NO, NODE_OPTIONS, REFUSED, UNAVAILABLE, ToolTest

BACKUP_DEGRADED = 8


class SlipsTest(ToolTest):

    def setUp(self):
        super().setUp()
        self.site = Site(self.servers)
        self.enterContext(mock.patch.dict(os.environ, DHT_TOKEN=self.site.token,
                                          DHT_TLS_AUTHORITY=str(self.site.authority)))
        self.nodes = [node.start() for node in self.site.add_nodes(*NODE_OPTIONS)]
        self.servers.wait_until_safe(self.nodes)

    def blamed_by(self, node):
        return [one["node"] for one in node.status()["warnings"] if one["kind"] == "certificate_refused"]

    def test_hosts_without_their_disks_bootstrap_only_on_demand(self):
        a = self.nodes[0]
        self.dht(a, "recover", "--force", code=REFUSED, says="has a majority")
        for node in self.nodes:
            self.servers.wait_for("the member file", (self.site.folder(node.port) / "member").exists)
            node.kill()
            shutil.rmtree(node.data_directory)
        for node in self.nodes:
            node.start()
        self.servers.wait_for("all wait", lambda: all("has been a member" in node.log() for node in self.nodes))
        self.dht(a, "put", "lock", "second", "--if-absent", code=UNAVAILABLE)
        self.dht(a, "recover", code=REFUSED, says="empty cluster")
        self.dht(a, "recover", "--force")
        self.servers.wait_until_safe(self.nodes)
        self.assertEqual(a.status()["min_copies"], 2)
        self.assertEqual(a.metric("dhtd_cluster_info", id=a.status()["cluster"]), 1)

    def test_a_wrong_certificate_is_blamed_on_its_member(self):
        a, b, c = self.nodes
        signer = f"--authority={self.site.directory}/operator/authority-key.pem"
        for name, blamed in (("foreign", ["b"]), ("right", [])):
            subprocess.run([DHTD, "make-certificate", self.directory / name, HOST, *([] if blamed else [signer])],
                           check=True)
            shutil.copytree(self.directory / name, self.site.folder(b.port), dirs_exist_ok=True)
            self.servers.wait_for(name, lambda blamed=blamed: self.blamed_by(a) == self.blamed_by(c) == blamed)
            self.assertEqual(b"certificate" in c.request("GET", "/dht/safe-to-stop").body, bool(blamed))
            if blamed:
                self.assertIn(b'certificate of "b" is refused', self.dht(a, "doctor", code=NO))

    def test_two_members_have_no_tolerance_but_a_backup(self):
        a, _, c = self.nodes
        backup = ("backup", self.directory / "backups", "--keep=1", "--members=3", "--allow-fewer")
        self.dht(a, *backup)
        self.dht(c, "leave")
        status = self.dht(a, "status")
        self.assertIn(b"One more failure can stop", status)
        self.assertNotIn(b"There is room", status)
        self.dht(a, *backup, code=BACKUP_DEGRADED, says="only 2 of 3 members")
        self.dht(c, *backup, "--timeout=0", code=UNAVAILABLE)
        self.assertEqual(len(list(self.directory.glob("backups/*.jsonl"))), 2)

    def test_a_new_member_tells_of_a_possible_loss(self):
        a, b, c = self.nodes
        b.kill()
        c.kill()
        self.servers.wait_for("the lease ends", lambda: not a.is_ready())
        self.dht(a, "recover", "--force")
        self.dht(a, "set-copies", "--min=1")
        self.dht(a, "forget", "b", "c")
        shutil.rmtree(b.data_directory)
        b.start()
        self.servers.wait_for("b tells", lambda: "was recovered" in b.status().get("possible_loss", ""))
        self.assertNotIn("--min-copies 1", a.log() + b.log())


if __name__ == "__main__":
    unittest.main()
