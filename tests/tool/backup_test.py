"""dht backup, and the import of a part."""
import json
import pathlib
import re
import shutil
import unittest

from harness.resp import Connection
from tool_case import BACKUP_SHRANK, BAD_FILE, NO, NOWHERE, REFUSED, UNAVAILABLE, ToolTest


class BackupTest(ToolTest):

    def backup(self, node, *options, **expected):
        printed = self.dht(node, "backup", str(self.directory / "new/backups"), *options, **expected)
        return pathlib.Path(printed.decode().strip())

    def files(self):
        return set((self.directory / "new/backups").iterdir())

    def test_only_its_own_oldest_files_are_deleted(self):
        node, stranger = self.node(), self.node()
        self.fill(node, 20)
        self.fill(stranger, 20)
        first = self.backup(node)
        self.assertEqual(first.stat().st_mode & 0o777, 0o600)
        others = {self.backup(stranger, says="of another cluster"), self.backup(node, "--prefix=key-1"),
                  pathlib.Path(shutil.copy(first, first.with_name("kept-by-hand.jsonl")))}
        damaged, link = (first.with_name(first.name.replace("-2", f"-{century}", 1)) for century in "01")
        damaged.write_bytes(first.read_bytes()[:-50])
        link.symlink_to("kept-by-hand.jsonl")
        first.with_name(first.name + ".partial-abcdef").touch()
        newest = [self.backup(node, "--keep=2", says="is damaged") for _ in range(3)][1:]
        self.assertEqual(self.files(), {*others, damaged, link, *newest})

        before = self.files()
        self.backup(NOWHERE, "--keep=1", "--timeout=0", code=UNAVAILABLE, says="none was deleted")
        self.backup(node, "--keep=1", "--members=2", "--timeout=0", code=UNAVAILABLE, says="1 of 2 members")
        self.dht(node, "backup", str(damaged), code=BAD_FILE)
        self.assertEqual(self.files(), before)

    def test_the_file_of_a_killed_run_is_deleted_before_the_next_run_needs_its_room(self):
        backup = self.backup(self.node())
        backup.with_name(backup.name + ".partial-abcdef").touch()
        self.backup(NOWHERE, "--timeout=0", code=UNAVAILABLE, says="none was deleted")
        self.assertEqual(self.files(), {backup})

    def test_a_much_smaller_backup_replaces_nothing_until_it_is_forced(self):
        node = self.node()
        self.fill(node, 10)
        large = self.backup(node)
        for i in range(5):
            self.dht(node, "del", f"key-{i}")
        half = self.backup(node, "--keep=2")
        self.dht(node, "del", "key-5")
        metrics = self.directory / "cluster.prom"
        small = {self.backup(node, "--keep=2", f"--metrics-file={metrics}", code=BACKUP_SHRANK, says=large.name)
                 for _ in range(2)}
        self.assertEqual(self.files(), {large, half, *small})
        self.assertIn('dht_backup_shrunk{backup="cluster"} 1\n', metrics.read_text(encoding="utf-8"))
        self.assertEqual({self.backup(node, "--keep=1", "--force")}, self.files())

    def test_the_backups_after_a_loss_do_not_push_out_the_one_before_it(self):
        node = self.node()
        self.fill(node, 10)
        before = self.backup(node)
        with Connection(node.port) as redis:
            redis.call("FLUSHALL")
        self.backup(node, "--keep=2", code=BACKUP_SHRANK)
        self.fill(node, 6)
        self.assertEqual({before, self.backup(node, "--keep=2")}, self.files())

    def test_a_backup_after_a_total_loss_fails_until_the_entries_are_restored(self):
        lost, new = self.node(), self.node()
        self.fill(lost, 10)
        before = self.backup(lost)
        self.backup(new, "--keep=1", code=BACKUP_SHRANK, says=before.name)
        self.fill(new, 2)
        self.backup(new, "--keep=1", code=BACKUP_SHRANK, says=before.name)
        self.dht(new, "restore", before)
        self.assertEqual({before, self.backup(new, "--keep=1")}, self.files())

    def test_a_small_cluster_may_share_the_directory_of_a_large_one(self):
        small, large = self.node(), self.node()
        self.fill(large, 10)
        self.backup(small, says="is empty")
        self.backup(large)
        self.backup(small, code=BACKUP_SHRANK, says="check --server")
        self.fill(small, 1)
        self.backup(small, "--keep=1")
        for _ in range(2):
            self.assertEqual({self.backup(large, "--keep=1"), self.backup(small, "--keep=1")}, self.files())

    def test_a_backup_of_one_instant_while_a_member_is_down(self):
        a, b, c = self.cluster(3)
        self.fill(a, 500)
        c.kill()
        backup = self.backup(b)
        self.assertEqual(json.loads(backup.read_bytes().splitlines()[-1])["count"], 500)
        self.servers.wait_for_log(b, re.compile("audit: consistent export requested by .* is done"))

    def test_a_new_cluster_exports_one_instant_and_a_prefix_covers_all_databases(self):
        node = self.node()
        for key, database in (("a:1", 0), ("a:2", 5), ("b:1", 5)):
            self.dht(node, "put", key, "v", f"--db={database}")
        files = [self.dht(node, "export", "-", "--prefix=a:")]
        self.servers.wait_for_log(node, re.compile("audit: consistent export requested by .* is done"))
        files += [self.backup(node, "--prefix=a:").read_bytes(), node.get("/dht/export?prefix=a:"),
                  self.dht(node, "export", "-", "--prefix=a:", "--plain"),
                  node.get("/dht/export?prefix=a:&all_databases=false")]
        self.assertEqual([json.loads(file.splitlines()[-1])["count"] for file in files], [2, 2, 2, 2, 1])

    def test_a_dry_run_tells_what_the_import_of_a_part_then_does(self):
        node = self.node()
        redis = self.enterContext(Connection(node.port))
        redis.call("MSET", "a:gone", 1, "a:changed", 1, "a:same", 1, "b:gone", 1)
        redis.call("SELECT", 2)
        redis.call("SET", "a:gone", 2)
        backup = str(self.backup(node))
        redis.call("FLUSHALL")
        redis.call("SELECT", 0)
        redis.call("MSET", "a:changed", 3, "a:same", 1)
        before = self.entries(node)

        def plan(*options, **expected):
            return sorted(self.dht(node, "import", backup, "--dry-run", *options, **expected).decode().splitlines())

        self.assertEqual(plan("--prefix=a:", "--db=0", "--if=absent", says="1 entry with this prefix in other"),
                         ["create\ta:gone"])
        self.assertEqual(plan("--prefix=a:", "--if=always", says="create 2, overwrite 1, and write 1 again"),
                         ["create\t[db 2] a:gone", "create\ta:gone", "overwrite\ta:changed"])
        self.assertEqual(plan(code=REFUSED, says="would be written"),
                         ["create\t[db 2] a:gone", "create\ta:gone", "create\tb:gone"])
        self.assertEqual(self.entries(node), before)
        self.dht(node, "import", backup, "--prefix=c:", code=NO, says="Nothing was imported")
        self.dht(node, "import", backup, "--prefix=a:", "--db=0", "--if=always")
        self.assertEqual(self.entries(node), {b"a:gone\t1", b"a:changed\t1", b"a:same\t1"})

        fresh = self.node()
        self.dht(fresh, "import", backup, "--db=2")
        with Connection(fresh.port) as other:
            self.assertEqual([other.call("DBSIZE"), other.call("SELECT", 2), other.call("GET", "a:gone")],
                             [0, "OK", b"2"])


if __name__ == "__main__":
    unittest.main()
