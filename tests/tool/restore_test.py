"""dht restore, and the backup of a team."""
import os
import pathlib
import subprocess
import unittest
from unittest import mock

from harness.resp import Connection
from tool_case import BACKUP_SHRANK, BAD_FILE, DHTD, NOWHERE, REFUSED, UNAVAILABLE, ToolTest


class RestoreTest(ToolTest):

    def setUp(self):
        super().setUp()
        self.backups = self.directory / "backups"

    def backup(self, node, *options, **expected):
        return pathlib.Path(self.dht(node, "backup", self.backups, *options, **expected).decode().strip())

    def restore(self, node, *options, **expected):
        return sorted(self.dht(node, "restore", self.backups, *options, **expected).decode().splitlines())

    def test_the_newest_backup_overwrites_only_on_request(self):
        old, new = self.node(), self.node()
        for key, value in (("changed", "older"), ("same", "1"), ("extra", "1")):
            self.dht(new, "put", key, value)
        self.backup(old)
        for key in ("changed", "same", "gone"):
            self.dht(old, "put", key, "1")
        backup = self.backup(old)
        self.restore(new, "--members=2", "--timeout=0", code=UNAVAILABLE, says="1 of 2 members")
        self.assertEqual(self.restore(new, "--dry-run", code=REFUSED, says=backup.name),
                         ["create\tgone", "differs\tchanged"])
        self.assertEqual(len(self.entries(new)), 3)
        for says in ("existing keys keep their values", "--if always to overwrite them"):
            self.assertEqual(self.restore(new, code=REFUSED, says=says), ["differs\tchanged"])
        self.assertEqual(self.restore(new, "--if=absent"), ["differs\tchanged"])
        self.assertEqual(self.dht(new, "import", backup, "--if=absent", says="from the file: 'changed'\n"), b"")
        self.assertEqual(self.entries(new), {b"changed\tolder", b"same\t1", b"gone\t1", b"extra\t1"})
        self.assertEqual(self.restore(new, "--if=always", says="are overwritten"), [])
        self.assertEqual(self.entries(new), self.entries(old) | {b"extra\t1"})

    def test_all_different_keys_are_listed_but_the_summary_stays_short(self):
        old, new = self.node(), self.node()
        self.fill(old, 2500, value_bytes=5)
        self.fill(new, 2500, value_bytes=6)
        self.backup(old)
        self.assertEqual(len(set(self.restore(new, code=REFUSED, says="', ...\n"))), 2500)

    def test_a_released_lock_returns_with_its_expiry(self):
        node = self.node()
        self.dht(node, "put", "lock", "worker", "--ttl=1h")
        self.backup(node)
        self.dht(node, "del", "lock")
        self.restore(node, says="released locks return")
        self.assertLessEqual(self.json(node, "get", "lock")["ttl"], 3600)

    def test_a_doubtful_directory_demands_a_choice(self):
        node, other = self.node(), self.node()
        self.fill(node, 10)
        self.fill(other, 10)
        good = self.backup(node)

        def check(newest, reason):
            for text in (reason, good.name, newest.name):
                self.restore(NOWHERE, code=REFUSED, says=text)
            newest.unlink()

        check(self.backup(other), "several clusters")
        check(self.backup(node, "--prefix=key"), "several prefixes")
        zipped, ahead = self.backup(node), self.backup(node)
        check(ahead.rename(ahead.with_name(ahead.name.replace("-2", "-3", 1))), "in the future")
        check(zipped.rename(f"{zipped}.gz"), "compressed")
        pathlib.Path(f"{good}.sha256").touch()
        self.restore(node, says=good.name)
        cut = self.backup(node)
        cut.write_bytes(cut.read_bytes()[:-50])
        check(cut, "is damaged")
        with Connection(node.port) as redis:
            redis.call("FLUSHALL")
        check(self.backup(node, code=BACKUP_SHRANK), "is empty")
        self.fill(node, 4)
        check(self.backup(node, code=BACKUP_SHRANK), "less than half")

    def test_only_a_complete_backup_is_restored(self):
        self.restore(NOWHERE, code=BAD_FILE, says="No such file")
        self.backups.mkdir()
        self.restore(NOWHERE, code=BAD_FILE, says="has no file named")
        node = self.node()
        self.fill(node, 3)
        backup = self.backup(node)
        header, first, rest = backup.read_bytes().split(b"\n", 2)
        for lines in ([header, rest], [header, first.replace(b"key-", b"kez-"), rest]):
            backup.write_bytes(b"\n".join(lines))
            self.restore(NOWHERE, code=BAD_FILE, says="no complete backup")

    def test_a_team_covers_its_prefix_in_all_databases(self):
        tokens = self.directory / "tokens"

        def make_token(*words):
            return subprocess.check_output([DHTD, "make-token", tokens, *words], text=True).strip()

        admin = make_token("admin", "operate")
        writer, observer = make_token("writer", "write", "a:"), make_token("observer", "observe", "a:")
        node = self.node(f"--tokens={tokens}")
        self.enterContext(mock.patch.dict(os.environ, DHT_TOKEN=admin, TMPDIR=str(self.directory / "absent")))
        databases = ("0", "1", "15")
        for database in databases:
            for key in ("a:key", "b:a:key"):
                self.dht(node, "put", key, database, "--db", database)
        whole = self.backup(node)

        os.environ["DHT_TOKEN"] = observer
        partial = self.directory / "database-0"
        partial.write_bytes(node.request("GET", "/dht/export?all_databases=false", token=observer).body)
        snapshot = self.backup(node, says='3 entries with the prefix "a:" in all databases')
        self.backup(node, "--all-databases", "--prefix=b:", code=REFUSED)
        os.environ["DHT_TOKEN"] = writer
        self.backup(node, code=REFUSED, says="add --plain")
        plain = self.backup(node, "--plain", says='3 entries with the prefix "a:" in all databases')
        self.dht(node, "restore", partial, says="only database 0")
        redis = self.enterContext(Connection(node.port))
        redis.call("AUTH", admin)
        for arguments in ([snapshot], [plain], [whole, "--prefix=a:"]):
            redis.call("FLUSHALL")
            self.dht(node, "put", "a:key", "new", "--db=15")
            self.assertEqual(self.dht(node, "restore", *arguments, code=REFUSED, says="2 of 3"),
                             b"differs\t[db 15] a:key\n")
            self.assertEqual([self.dht(node, "get", "a:key", "--db", one) for one in databases], [b"0", b"1", b"new"])
        self.assertIn(b"refused\tb:a:key\n", self.dht(node, "restore", whole, code=REFUSED, says="as --prefix"))
        os.environ["DHT_TOKEN"] = admin
        redis.call("FLUSHALL")
        self.dht(node, "put", "a:key", "1", "--db=1")
        only_in_database_1 = self.backup(node, "--prefix=a:", "--all-databases", "--force")
        os.environ["DHT_TOKEN"] = observer
        self.dht(node, "restore", only_in_database_1, "--if=always", code=REFUSED, says="first is '[db 1] a:key'")


if __name__ == "__main__":
    unittest.main()
