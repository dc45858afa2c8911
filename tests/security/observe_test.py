"""The role observe: a team sees its own load and takes its own snapshots, and changes nothing."""
import os
import subprocess
import unittest

from support import DHTD
from support.case import NodeTest
from support.credentials import Secret, Tokens

DHT = DHTD.parents[1] / "dht/dht"
REFUSED = 5


class ObserveTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.tokens = self.new(Tokens)
        self.observer = self.tokens.add("engineer", "observe", "shop:")

    def dht(self, node, *arguments, token=None, code=0):
        variables = {"DHT_SERVER": node.address, "DHT_TOKEN": token or self.observer}
        done = subprocess.run([DHT, *arguments], env={**os.environ, **variables}, capture_output=True, text=True,
                              check=False)
        self.assertEqual(done.returncode, code, done.stderr)
        return done.stdout + done.stderr

    def test_reports_of_another_member_have_only_the_own_team(self):
        teams = {name: self.tokens.add(name, "write", f"{name}:") for name in ("blog", "shop")}
        asked, busy = self.start_cluster(2, self.tokens, self.new(Secret), token=self.tokens.admin)
        self.dht(asked, "slow", "--set-threshold=0", token=self.tokens.admin)

        def report_after_load(*command, token=None):
            self.assertEqual(busy.request("GET", "/kv/shop:cart", token=teams["blog"]).status, 403)
            for name, writer in teams.items():
                busy.request("PUT", f"/kv/{name}:cart", b"x" * 2000, token=writer)
            return self.dht(asked, *command, "--json", token=token)

        def shows_own_key(*command):
            report = report_after_load(*command)
            self.assertNotIn("blog", report)
            return "shop:cart" in report

        for command in (["top", "--once"], ["slow"]):
            self.wait_for("the operator sees the other team",
                          lambda words=command: '"blog"' in report_after_load(*words, token=self.tokens.admin))
            self.wait_for("the team sees its key", lambda words=command: shows_own_key(*words))
        with busy.redis(token=self.observer) as redis:
            slow_log = str(redis.call("SLOWLOG", "GET", -1))
        self.assertIn("shop:cart", slow_log)
        self.assertNotIn("blog", slow_log)

    def test_a_snapshot_has_only_the_own_keys(self):
        node = self.start(self.tokens, token=self.tokens.admin)
        for key in ("shop:cart", "blog:post"):
            node.request("PUT", f"/kv/{key}", b"1")
        export = self.dht(node, "export", "-")
        self.assertIn("shop:cart", export)
        self.assertNotIn("blog", export)
        self.assertEqual(node.request("POST", "/dht/snapshot?prefix=blog:", token=self.observer).status, 403)

    def test_an_observer_exports_an_upgraded_cluster_and_only_an_operator_raises_its_protocol(self):
        node = self.start(self.tokens, "--keep-protocol", token=self.tokens.admin, on_disk=True)
        node.request("PUT", "/kv/shop:cart", b"1")
        node.stop()
        node.options.remove("--keep-protocol")
        self.wait_for("the node is ready again", node.start().is_ready)
        self.assertIn("shop:cart", self.dht(node, "export", "-"))
        self.dht(node, "raise-protocol", code=REFUSED)
        self.assertEqual(node.status()["protocol"], 6)
        self.dht(node, "raise-protocol", token=self.tokens.admin)
        self.assertEqual(node.status()["protocol"], 7)

    def test_an_observer_changes_nothing(self):
        observer = self.tokens.add("auditor", "observe")
        node = self.start(self.tokens, token=self.tokens.admin)
        for command in ("put a 1", "del a", "slow --set-threshold=1s", "clients --kill=node-0/1", "raise-protocol"):
            self.assertIn("has the role observe", self.dht(node, *command.split(), token=observer, code=REFUSED))
        self.assertEqual(node.request("GET", "/kv/a", token=observer).status, 404)
        self.assertRegex(self.dht(node, "slow", "--json", token=observer), r'"threshold_ms":10\b')


if __name__ == "__main__":
    unittest.main()
