"""`dht leave` with several names, and what a node does after it has left."""
import os
import unittest

from harness import resp
from tool_case import REFUSED, UNAVAILABLE, ToolTest, address

NO_CLUSTER = (503, "no_cluster")


class Leave(ToolTest):

    def test_members_leave_together(self):
        a, b, c = self.cluster(3, "--replicas=2", "--move-rate=100K")  # with three copies nothing would move
        self.fill(a, 300, value_bytes=1000)
        entries = self.entries(a)
        leave = self.begin(b, "leave", b.name, c.name, b.name)
        self.servers.wait_for("both leave", lambda: [m["state"] for m in a.status()["members"]].count("leaving") == 2)
        self.end(leave, says=f'"{c.name}" has handed its data over')
        self.assertEqual((len(a.members()), self.entries(a)), (1, entries))

    def test_no_member_is_asked_after_a_slip(self):
        a, b, c = self.cluster(3)
        self.dht(a, "set-copies", "--min=2")
        self.dht(a, "leave", b.name, "zz", code=REFUSED, says="No member")
        self.dht(a, "leave", a.name, b.name, c.name, code=REFUSED, says="0 running members would stay")
        self.dht(a, "leave", b.name, c.name, code=REFUSED, says="needs at least 2")
        self.assertEqual([member["state"] for member in a.status()["members"]], ["active"] * 3)


class AfterTheLeave(ToolTest):

    def pair(self, *options, **settings):
        """Returns two members with entries. Only the first one has seed addresses."""
        leaver = self.node(*options, **settings)
        member = self.node(*options, join=leaver, **settings)
        self.servers.wait_until_safe([member, leaver])
        self.fill(member, 40, value_bytes=1)
        return member, leaver

    def restart(self, node):
        node.stop()
        node.start()
        self.servers.wait_for(f"{node} answers", node.status)

    def check_refusals(self, node):
        """Checks all interfaces but /db."""
        self.assertFalse(node.is_ready())
        self.assertIn("has left its cluster", node.status()["outage"])
        self.assertRegex(self.status_text(node), "^Not healthy: This node has left its cluster")
        self.assertNotRegex(self.status_text(node), "active|Voters")
        for line in ("GET /kv/key-1", "PUT /kv/key-1", "POST /kv/key-1?add=1", "GET /kv", "GET /dht/export"):
            self.assertEqual(node.request(*line.split()).refusal(), NO_CLUSTER, line)
        self.dht(node, "put", "key-1", "unseen", code=UNAVAILABLE, says="has left its cluster")
        with resp.Connection(node.redis_port) as redis:
            for command in (("GET", "key-1"), ("INCR", "key-1"), ("PUBLISH", "channel", "unseen")):
                self.assertEqual(resp.error_code(redis.call(*command)), "TRYAGAIN", command)

    def check_all_refusals(self, node):
        self.check_refusals(node)
        for line in ("GET /db/key-1", "PUT /db/key-1", "DELETE /db/key-1"):
            self.assertEqual(node.request(*line.split()).refusal(), NO_CLUSTER, line)

    def check_own_table(self, node, values):
        self.check_refusals(node)
        self.assertCountEqual(node.get("/db").decode().split(), values)
        self.assertEqual({key: node.get(f"/db/{key}") for key in values}, values)

    def leave_with_table(self, node):
        """Returns the entries that the node has listed."""
        values = {key: node.get(f"/db/{key}") for key in node.get("/db").decode().split()}
        self.assertTrue(0 < len(values) < 40)
        self.assertEqual(node.request("GET", "/dht/leave").status, 200)
        return values

    def test_a_node_refuses_clients_until_it_joins_again(self):
        member, leaver = self.pair()
        entries = self.entries(member)
        self.dht(leaver, "leave")
        self.check_all_refusals(leaver)
        self.assertEqual(leaver.request("GET", "/dht/leave").status, 200)
        self.check_all_refusals(leaver)
        self.dht(leaver, "join", address(member))
        self.assertEqual(self.entries(leaver), entries)

    def test_a_leave_by_get_keeps_a_table_under_db(self):
        member, leaver = self.pair()
        values = self.leave_with_table(leaver)
        self.check_own_table(leaver, values)
        self.assertEqual(len(self.entries(member)), 40)
        self.assertEqual(leaver.request("PUT", "/db/own", "1").status, 200)
        self.assertEqual((leaver.get("/db/own"), member.get("/kv/own")), (b"1", None))

        # The copies that the node took along neither conflict nor undo a later change.
        changed, deleted, *_ = values
        self.dht(member, "put", changed, "later")
        self.dht(member, "del", deleted)
        entries = self.entries(member)
        self.dht(leaver, "join", address(member))
        self.assertEqual(self.entries(leaver), entries | {b"own\t1"})

    def test_the_option_refuses_db_too(self):
        _, leaver = self.pair("--refuse-after-leave")
        self.leave_with_table(leaver)
        self.check_all_refusals(leaver)

    def test_a_recovery_makes_the_node_a_new_cluster(self):
        member, leaver = self.pair()
        self.dht(leaver, "leave")
        self.dht(leaver, "recover", code=REFUSED, says="a cluster of its own")
        self.check_all_refusals(leaver)
        self.dht(leaver, "recover", "--force")
        self.dht(leaver, "status", "--wait=healthy")
        self.dht(leaver, "put", "own", "1")
        self.assertEqual((self.entries(leaver), len(self.entries(member))), ({b"own\t1"}, 40))

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_the_refusal_outlasts_a_restart(self):
        _, leaver = self.pair(on_disk=True)
        self.dht(leaver, "leave")
        self.restart(leaver)
        self.check_all_refusals(leaver)

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_the_table_under_db_and_its_recovery_outlast_a_restart(self):
        _, leaver = self.pair(on_disk=True)
        values = self.leave_with_table(leaver) | {"own": b"1"}
        leaver.request("PUT", "/db/own", "1")
        self.restart(leaver)
        self.check_own_table(leaver, values)
        self.dht(leaver, "recover", "--force")
        self.restart(leaver)
        self.dht(leaver, "status", "--wait=healthy")
        self.assertEqual(self.entries(leaver), {key.encode() + b"\t" + value for key, value in values.items()})


unittest.main()
