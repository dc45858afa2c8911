"""dht export and import."""
import json
import struct
import time
import unittest

from harness import crc32c
from harness.resp import Connection
from tool_case import BAD_FILE, NO, NOWHERE, REFUSED, UNAVAILABLE, ToolTest, address


def make_export(*entries, format_number=1, **header):
    """Writes an export by the description in tool.md."""
    def line(fields):
        return json.dumps(fields).encode() + b"\n"

    body = line({"dht_export": format_number, "prefix": "", **header})
    body += b"".join(line({"version": "1", **one}) for one in entries)
    return body + line({"count": len(entries), "crc32c": f"{crc32c(body):08x}"})


class Export(ToolTest):

    def setUp(self):
        super().setUp()
        self.file = self.directory / "export"
        self.a, self.b = self.node(), self.node()

    def replace_during_import(self, node, says):
        """Checks that an import fails if an empty node takes this node's port. Returns the new node."""
        importing = self.begin(node, "import", self.file)
        self.servers.wait_for("the import has begun", lambda: node.get("/db"))
        node.kill()
        replacement = self.node(port=node.port)
        self.end(importing, UNAVAILABLE, says)
        return replacement

    def test_entries_arrive_with_all_bytes_and_their_ends(self):
        self.dht(self.b, "import", "-", stdin=self.dht(self.a, "export", "-"), says="0 of 0")
        self.fill(self.a, 5000)
        self.dht(self.a, "put", b"\xff\n", stdin=bytes(range(256)) * 4096)
        self.dht(self.a, "put", "zeros", stdin=bytes(1 << 20))
        version = self.json(self.a, "put", "ends", "", "--ttl", "1000")["version"]
        self.assertIn("Exporting", self.on_terminal(self.a, "export", self.file))
        self.assertIn(f'"key":"ends","version":"{version}","ttl":', self.file.read_text())
        self.assertEqual(self.file.stat().st_mode & 0o777, 0o600)
        self.dht(NOWHERE, "import", "--check", self.file, says="5003 entries")
        self.assertRegex(self.on_terminal(self.b, "import", self.file), r"Importing \[[#-]+\].* of 5003 entries")
        self.assertEqual(self.entries(self.b), self.entries(self.a))
        self.assertTrue(800 < self.json(self.b, "get", "ends")["ttl"] < 1000)
        self.dht(self.b, "import", self.file, says="Imported 0 of 5003")
        self.dht(self.a, "export", "-", "--prefix", "key-499", says='11 entries with the prefix "key-499"')

    def test_sorted_sets_and_values_that_resemble_them_keep_their_bytes(self):
        def stored(*members):
            items = (b"\x01%b\x08%b" % (name, struct.pack("<d", score)) for name, score in members)
            body = b"\xffdht-scores/zset" + b"".join(items)
            return body + struct.pack("<I", crc32c(body))

        with Connection(self.a.port) as redis:
            redis.call("ZADD", "ranks", 0.1, "a", -2, "b")
        in_order = stored((b"b", -2), (b"a", 0.1))
        values = {"put": in_order, "unordered": stored((b"a", 0.1), (b"b", -2)), "cut": in_order[:-1]}
        for key, value in values.items():
            self.dht(self.a, "put", key, stdin=value)
        self.dht(self.b, "import", "-", stdin=self.dht(self.a, "export", "-"), says="4 of 4")
        for key, value in {**values, "ranks": in_order}.items():
            self.assertEqual(self.dht(self.b, "get", key), value)
        with Connection(self.b.port) as redis:
            self.assertEqual(redis.call("ZRANGE", "ranks", 0, -1), [b"b", b"a"])

    def test_a_damaged_file_changes_nothing(self):
        self.fill(self.a, 5000)
        whole = self.dht(self.a, "export", "-")
        lines = whole.splitlines(keepends=True)
        for damaged, says in ((b"", "empty"), (whole[:5], "cut off"), (whole[:-2], "cut off"),
                              (b"".join(lines[:-1]), "cut off after 5000"), (b"x" + whole, "not an export"),
                              (b"".join(lines[:2] + lines[1:]), "counts 5000"), (whole + b"x", "follow"),
                              (whole.replace(b"key-77", b"key-78"), "checksum"),
                              (make_export({"key": "k", "value": ""}, {"key": "no value"}), "line 3"),
                              (make_export(format_number=3), "newer dht")):
            self.dht(self.b, "import", "-", stdin=damaged, code=BAD_FILE, says=says)
        self.dht(self.b, "import", "/dev/zero", code=BAD_FILE)
        self.dht(self.b, "import", self.directory, code=BAD_FILE)
        self.assertEqual(self.entries(self.b), set())

    def test_the_three_rules(self):
        versions = {key: int(self.json(self.b, "put", key, "cluster")["version"]) for key in ("older", "same", "later")}
        export = make_export({"key": "absent", "value": "file"},
                             *({"key": key, "value": "file", "version": str(versions[key] + step)}
                               for key, step in (("older", 1), ("same", 0), ("later", -1))),
                             cluster=self.b.status()["cluster"])
        for rule, from_file in (("absent", b"absent"), ("newer", b"absent older"), ("always", b"absent older same later")):
            self.dht(self.b, "import", "-", "--if", rule, stdin=export)
            self.assertEqual({line.split()[0] for line in self.entries(self.b) if b"file" in line}, set(from_file.split()))

    def test_without_a_rule_a_differing_key_stays_and_the_import_fails(self):
        for key in ("same", "value", "ttl"):
            self.dht(self.b, "put", key, "1")
        self.dht(self.b, "import", "-", stdin=b"key,value\nsame,1\n")
        for row in (b"value,2,", b"ttl,1,1000"):
            for options in (["--dry-run"], []):
                self.dht(self.b, "import", "-", *options, stdin=b"key,value,ttl\nabsent,3,\n%b\n" % row, code=REFUSED,
                         says="1 key has another entry than the file")
        self.assertEqual(self.entries(self.b), {b"same\t1", b"value\t1", b"ttl\t1", b"absent\t3"})
        self.assertNotIn("ttl", self.json(self.b, "get", "ttl"))
        self.dht(self.b, "import", "-", "--if=absent", stdin=b"key,value\nvalue,2\n")
        self.assertEqual(self.dht(self.b, "get", "value"), b"1")

    def test_a_final_copy_with_the_rule_newer_fails_if_keys_stay_old(self):
        self.dht(self.a, "put", "k", "old")
        bulk = self.dht(self.a, "export", "-")
        self.dht(self.a, "put", "k", "new")
        final = self.dht(self.a, "export", "-")
        self.dht(self.b, "import", "-", stdin=bulk)
        for options in ([], ["--if=newer"]):
            self.dht(self.b, "import", "-", *options, stdin=final, code=REFUSED, says="overwrite them, or --if absent")
        self.dht(self.a, "import", "-", stdin=bulk, code=REFUSED, says="--if newer")
        self.dht(self.b, "import", "-", "--if=always", stdin=final)
        self.dht(self.b, "import", "-", "--if=newer", stdin=final)
        self.assertEqual(self.entries(self.b), {b"k\tnew"})

    def test_a_file_that_is_no_export_is_replaced_only_by_force(self):
        self.file.write_text("notes")
        self.dht(self.a, "export", self.file, code=REFUSED, says="is no export")
        self.assertEqual(self.file.read_text(), "notes")
        self.dht(self.a, "export", self.file, "--force")
        self.file.write_text("")
        self.dht(self.a, "export", self.file)

    def test_an_export_of_twice_the_entries_is_replaced_only_by_force(self):
        self.fill(self.a, 7)
        self.dht(self.a, "export", self.file)
        for number in range(3):
            self.dht(self.a, "del", f"key-{number}")
        self.dht(self.a, "export", self.file, says="4 entries")
        before = self.file.read_bytes()
        for number in (3, 4):
            self.dht(self.a, "del", f"key-{number}")
        self.dht(self.a, "export", self.file, code=REFUSED, says="has 4 entries, and the new export only 2")
        self.assertEqual([path.read_bytes() for path in self.directory.glob("export*")], [before])
        self.dht(self.a, "export", self.file, "--force", says="2 entries")

    def test_versions_from_a_wrong_clock_do_not_beat_later_writes(self):
        old_ms = int(self.json(self.b, "put", "old", "cluster")["version"]) >> 16
        self.servers.wait_for("a later write", lambda: int(self.json(self.b, "put", "new", "cluster")["version"]) >> 16
                              > old_ms + 1)
        entries = [{"key": key, "value": "file", "version": str((old_ms + 86_400_000) << 16)} for key in ("old", "new")]
        foreign, own = (make_export(*entries, time_ms=old_ms + 1, cluster=node.status()["cluster"])
                        for node in (self.a, self.b))
        for export, rule, keys, code in ((foreign, "absent", b"", 0), (foreign, "newer", b"old", REFUSED),
                                         (foreign, "always", b"old new", 0), (own, "newer", b"old new", 0)):
            planned = self.dht(self.b, "import", "-", "--dry-run", "--if", rule, stdin=export, code=code,
                               says="fencing tokens")
            self.assertEqual(planned.split()[1::2], keys.split())
        self.dht(self.b, "import", "-", "--quiet", "--if=newer", stdin=foreign, code=REFUSED, says="s ahead of the cluster")
        self.assertEqual(self.entries(self.b), {b"old\tfile", b"new\tcluster"})
        self.dht(self.b, "export", self.file)
        self.assertNotIn("ahead", self.on_terminal(self.a, "import", self.file))

    def test_time_passes_between_export_and_import(self):
        now_ms = int(time.time() * 1000)
        export = make_export({"key": "ended", "value": "", "ttl": 9000, "end_ms": now_ms - 1},
                             {"key": "lives", "value": "", "ttl": 9000, "end_ms": now_ms + 1000_000, "future": {"ttl": 1}})
        self.dht(self.b, "import", "-", stdin=export, says="Left out 1: ended")
        self.dht(self.b, "get", "ended", code=NO)
        self.assertTrue(800 < self.json(self.b, "get", "lives")["ttl"] <= 1000)
        self.dht(self.b, "import", "-", "--restart-ttl", stdin=export)
        self.assertGreater(self.json(self.b, "get", "ended")["ttl"], 8000)

    def test_a_refused_entry_is_named_and_the_others_are_written(self):
        small = self.node("--max-value-bytes=3")
        export = make_export({"key": "large", "value": "1234"}, {"key": "small", "value": "1"})
        self.dht(small, "import", "-", stdin=export, code=REFUSED, says="'large'")
        self.assertEqual(self.entries(small), {b"small\t1"})

    def test_a_failed_export_keeps_the_old_file(self):
        self.file.write_text("old")
        self.dht(NOWHERE, "export", self.file, code=UNAVAILABLE)
        self.assertEqual([path.read_text() for path in self.directory.glob("export*")], ["old"])
        self.dht(self.a, "export", "/dev/full", code=BAD_FILE, says="No space")

    def test_an_import_that_has_stopped_is_completed_by_another(self):
        # The timeout also limits each request, so the file has only two batches.
        self.fill(self.a, 30, value_bytes=10_000)
        self.dht(self.a, "export", self.file)
        small = self.node("--max-memory=128K", "--max-value-bytes=10000")
        self.dht(small, "import", self.file, "--timeout", "2", code=REFUSED, says="can be repeated")
        self.dht(self.b, "join", address(small))
        self.dht(small, "leave")
        written = len(self.entries(self.b))
        self.assertTrue(0 < written < 30)
        self.dht(self.b, "import", self.file, says=f"Imported {30 - written} of")
        self.assertEqual(self.entries(self.b), self.entries(self.a))

    def test_an_import_that_fails_in_the_middle_of_its_file_can_be_repeated(self):
        # The file has more batches than may be in flight, and the node has room for none of them.
        self.fill(self.a, 300, value_bytes=10_000)
        self.dht(self.a, "export", self.file)
        small = self.node("--max-memory=128K", "--max-value-bytes=10000")
        larger = self.replace_during_import(small, says="can be repeated")
        written = len(self.entries(larger))
        self.assertLess(written, 300)
        self.dht(larger, "import", self.file, says=f"Imported {300 - written} of 300")
        self.assertEqual(self.entries(larger), self.entries(self.a))
        self.dht(larger, "import", self.file, says="The file's value is there for 300 of them.")

    def test_the_export_of_another_cluster_is_replaced_only_by_force(self):
        self.dht(self.a, "export", self.file)
        self.dht(self.b, "export", self.file, code=REFUSED, says="another cluster")
        self.node(join=self.b)
        self.dht(self.b, "export", self.file, code=REFUSED, says="another cluster")
        self.dht(self.a, "export", self.file)
        self.dht(self.b, "export", self.file, "--force")
        self.dht(self.b, "export", self.file)

    def test_a_value_of_control_characters_fits_into_a_batch_of_twice_its_size(self):
        self.dht(self.a, "put", "zeros", stdin=bytes(1 << 20))
        self.dht(self.a, "export", self.file)
        self.dht(self.node("--max-batch-bytes=2M"), "import", self.file, says="Imported 1 of 1")

    def test_an_entry_that_fits_into_no_batch_does_not_stop_the_others(self):
        small = self.node("--max-batch-bytes=100K", "--max-value-bytes=1000")
        export = make_export({"key": "large", "value": "v" * 200_000}, {"key": "small", "value": "1"})
        self.dht(small, "import", "-", stdin=export, code=REFUSED, says="'large'")
        self.assertEqual(self.entries(small), {b"small\t1"})

    def test_changed_line_ends_do_not_matter(self):
        export = make_export({"key": "k", "value": "v"})
        self.dht(self.b, "import", "-", stdin=export.replace(b"\n", b"\r\n"), says="Imported 1 of 1")
        self.dht(self.b, "import", "-", "--check", stdin=export[:-1], says="complete")

    def test_an_import_adapts_to_eviction_and_to_small_batches(self):
        self.fill(self.a, 6000, value_bytes=1000)
        cache = self.node("--max-memory=4M", "--max-value-bytes=1000", "--when-full=evict", "--max-batch-bytes=100K")
        self.dht(cache, "import", "-", stdin=self.dht(self.a, "export", "-"), says="Imported 6000 of 6000")

    def test_an_import_fails_if_its_node_has_lost_the_first_entries(self):
        self.fill(self.a, 6000, value_bytes=1000)
        self.dht(self.a, "export", self.file)
        small = self.node("--max-memory=4M", "--max-value-bytes=1000")  # so the import cannot end before the kill
        self.replace_during_import(small, says="another table")

    def test_export_and_import_go_on_when_a_member_crashes(self):
        first, _, third = self.cluster(3)
        self.fill(first, 3000, value_bytes=8000)
        self.dht(first, "export", self.file)
        export = self.begin(first, "export", "-", "--plain")
        begin = export.stdout.read1()  # the rest does not fit into the buffers, so the export waits
        third.kill()
        importing = self.begin(first, "import", self.file, "--if", "always")
        self.dht(self.b, "import", "-", stdin=begin + self.end(export), says="Imported 3000 of 3000")
        self.end(importing, says="Imported 3000 of 3000")
        self.assertEqual(self.entries(self.b), self.entries(first))


unittest.main()
