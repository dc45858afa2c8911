"""`dht leave` with several names."""
import unittest

from tool_case import REFUSED, ToolTest


class Leave(ToolTest):

    def test_members_leave_together(self):
        a, b, c = self.cluster(3, "--move-rate=100K")
        self.fill(a, 300, value_bytes=1000)
        entries = self.entries(a)
        leave = self.begin(b, "leave", b.name, c.name, b.name)
        self.servers.wait_for("both leave", lambda: [m["state"] for m in a.status()["members"]].count("leaving") == 2)
        self.end(leave, says=f'"{c.name}" has handed its data over')
        self.assertEqual((len(a.members()), self.entries(a)), (1, entries))

    def test_no_member_is_asked_after_a_slip(self):
        a, b, c = self.cluster(3, "--replicas=3")
        self.dht(a, "set-copies", "--min=2")
        self.dht(a, "leave", b.name, "zz", code=REFUSED, says="No member")
        self.dht(a, "leave", a.name, b.name, c.name, code=REFUSED, says="0 running members would stay")
        self.dht(a, "leave", b.name, c.name, code=REFUSED, says="needs at least 2")
        self.assertEqual([member["state"] for member in a.status()["members"]], ["active"] * 3)


unittest.main()
