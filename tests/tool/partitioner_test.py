"""The tool and batches with keys of one hash slot in many partitions. Meson names tenant_server in DHTD."""
import binascii
import json
import unittest

from harness.resp import Connection
from tool_case import ToolTest

KEYS = [f"user{tenant}/{{cart}}{item}" for tenant in range(200) for item in range(5)]


def batch(node, query, lines):
    return node.request("POST", f"/batch?{query}", "\n".join(map(json.dumps, lines))).json_lines()


def puts(keys):
    return [{"op": "put", "key": key, "value": key, "if_absent": True} for key in keys]


class PartitionerTest(ToolTest):

    def test_an_export_is_restored_and_flushed(self):
        old, new = self.node(), self.cluster(2)[0]
        batch(old, "", puts(KEYS))
        for options in ([], ["--plain"]):
            self.dht(new, "import", "-", stdin=self.dht(old, "export", "-", *options), says="Imported 1000 of 1000")
            self.assertEqual(self.entries(new), {f"{key}\t{key}".encode() for key in KEYS})
            with Connection(new.port) as redis:
                self.assertEqual(redis.call("FLUSHALL"), "OK")
            self.assertEqual(self.entries(new), set())

    def test_each_line_of_a_batch_has_its_own_result(self):
        node = self.node()
        for query in ("", "db=3"):
            batch(node, query, puts(KEYS[::2]))
            self.assertEqual([answer["status"] for answer in batch(node, query, puts(KEYS))], [412, 201] * 500)
            answers = batch(node, query, ({"op": "get", "key": key} for key in KEYS))
            self.assertEqual([answer["value"] for answer in answers], KEYS)

    def test_an_atomic_batch_takes_keys_of_many_partitions(self):
        self.check_atomic_batch(self.node())

    def test_an_atomic_batch_needs_no_raise_of_the_protocol(self):
        self.check_atomic_batch(self.node("--keep-protocol"))

    def check_atomic_batch(self, node):
        batch(node, "", puts(KEYS[-1:]))
        [refusal] = batch(node, "atomic", puts(KEYS))
        self.assertEqual(refusal["error"], "precondition_failed")
        self.assertEqual(len(self.entries(node)), 1)
        self.assertEqual([answer["status"] for answer in batch(node, "atomic", puts(KEYS[:-1]))], [201] * 999)
        self.assertEqual(len(self.entries(node)), 1000)

    def test_where_follows_the_partitioner(self):
        node = self.node()
        for database, tenant in ((0, b"anna"), (3, b"\xffdht-database-03anna")):
            for key in ("anna/cart", "anna/{x}"):
                self.assertEqual(self.json(node, "where", f"--db={database}", key)["partition"],
                                 binascii.crc_hqx(tenant, 0) % 64)

    def test_the_cluster_port_gets_a_warning(self):
        self.servers.wait_for_log(self.node(), '--redis-cluster-port does not work with the partitioner "tenant-v1"')


if __name__ == "__main__":
    unittest.main()
