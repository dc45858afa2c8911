"""What dht does and says in a cluster whose protocol version is not raised."""
import json
import unittest

from status_case import EditedStatusTest
from tool_case import REFUSED


class Protocol(EditedStatusTest):

    def setUp(self):
        super().setUp()
        self.status["protocol"] = 4
        self.status.pop("protocol_raise", None)
        self.post_answer = (200, "")
        self.posts = []

    def answer_post(self, target):
        self.posts.append(target.partition("?")[0])
        return self.post_answer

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


unittest.main()
