"""What dht does and says in a cluster whose protocol version is not raised."""
import json
import unittest

from status_case import EditedStatusTest
from tool_case import REFUSED, ToolTest, address


class Protocol(EditedStatusTest):

    def setUp(self):
        super().setUp()
        self.status["protocol"] = 6
        self.status.pop("protocol_raise", None)
        self.post_answer = (200, "")
        self.posts = []

    def answer_post(self, target):
        self.posts.append(target.partition("?")[0])
        return self.post_answer

    def test_the_status_says_when_the_version_is_raised(self):
        self.assertTrue(self.report().endswith("\nThe cluster uses protocol version 6.\n"), self.report())
        lines = {86000: "The leader raises it to 7 in 23 h 53 min, ending the way back to 0.8.0.",
                 0: "The leader raises it to 7 once all are up, ending the way back to 0.8.0.",
                 None: "The raise to 7 waits until all members run this release without --keep-protocol."}
        for seconds, line in lines.items():
            self.status["protocol_raise"] = {"to": 7, "in_s": seconds}
            self.assertEqual(self.report().splitlines()[-2:], ["The cluster uses protocol version 6.", line])
            self.assertRegex(self.report(), r"^Healthy\.\n")
        # Only a leader of release 0.8.0 keeps a lower version.
        self.status |= {"protocol": 4, "protocol_raise": {"to": 6, "in_s": 0}}
        self.assertIn("The leader raises it to 6 once all are up, ending the way back to 0.7.0.", self.report())

    def test_a_raise_says_whether_it_has_ended_the_way_back(self):
        self.dht(self.server, "raise-protocol", code=REFUSED, says="version 6. For version 7, upgrade all members")
        self.status["protocol"] = 7
        self.assertEqual(self.dht(self.server, "raise-protocol"),
                         b"The cluster uses protocol version 7. No member can go back to release 0.8.0.\n")
        self.assertEqual(self.dht(self.server, "--quiet", "raise-protocol"), b"")
        self.assertEqual(self.posts, ["/dht/raise-protocol"] * 3)

    def test_a_refused_snapshot_leaves_no_file(self):
        self.status["protocol"] = 2
        self.post_answer = (409, json.dumps({"error": "incompatible", "message": "Run 'dht raise-protocol'."}))
        files = self.directory / "files"
        files.mkdir()
        for command in (["backup", files], ["export", files / "a"], ["export", files / "b", "--consistent"]):
            self.dht(self.server, *command, code=REFUSED,
                     says="Run 'dht raise-protocol'. For a file whose keys are from different moments, add --plain.")
        self.assertEqual(self.posts, ["/dht/snapshot"] * 3)
        self.assertEqual([file for file in files.iterdir() if file.stat().st_size > 0], [])

    def test_only_the_server_refuses_a_snapshot(self):
        self.status["protocol"] = 2
        cut = {"event": "cut", "cluster": self.status["cluster"], "time_ms": 1, "prefix": ""}
        self.post_answer = (200, '{"key":"a","version":"1","value":"1"}\n' + json.dumps(cut) + "\n")
        self.dht(self.server, "export", "-", says="1 entry")
        self.dht(self.server, "backup", self.directory / "backups", says="1 entry")


class Gate(ToolTest):

    def test_a_new_cluster_needs_no_raise(self):
        node = self.node()
        self.assertEqual(node.status()["protocol"], 7)
        self.assertNotIn("raise", self.status_text(node))

    def test_each_member_must_agree_to_the_raise(self):
        c = self.node("--keep-protocol")
        a, b = self.node(join=c), self.node(join=c)
        self.servers.wait_until_safe([a, b, c])
        self.assertIn("The raise to 7 waits", self.status_text(a))
        self.assertEqual(self.dht(a, "raise-protocol", code=REFUSED, says=f"without --keep-protocol: {c.name}."), b"")

        c.kill()
        self.servers.wait_until_safe([a, b])
        self.dht(b, "raise-protocol", code=REFUSED, says=f"which are down: {c.name}.")
        self.assertEqual([node.status()["protocol"] for node in (a, b)], [6, 6])

        c.launch([word for word in c.process.args if word != "--keep-protocol"] + [f"--join={address(a)}"])
        self.servers.wait_until_safe([a, b, c])
        self.servers.wait_for("the day is counted", lambda: "The leader raises it to 7 in" in self.status_text(b))
        raised = "uses protocol version 7"
        self.assertIn(f"{raised}. No member can go back".encode(), self.dht(b, "raise-protocol"))
        self.servers.wait_for("all nodes have protocol 7",
                              lambda: all(node.status()["protocol"] == 7 for node in (a, b, c)))
        self.assertIn(raised, self.status_text(c))
        self.assertNotIn("raise", self.status_text(c))
        self.servers.wait_for("the log has the new protocol", lambda: raised in a.log() + b.log() + c.log())


unittest.main()
