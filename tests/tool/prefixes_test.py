"""dht du and dht del --prefix."""
import hashlib
import os
import unittest
from unittest import mock

from harness import wait_for
from tool_case import BAD_USAGE, NOWHERE, REFUSED, ToolTest


class PrefixesTest(ToolTest):

    def usage(self, node, *arguments):
        return [tuple(row.values()) for row in self.json(node, "du", *arguments)["prefixes"]]

    def test_du_adds_up_keys_and_values(self):
        node = self.node()
        self.assertEqual(self.usage(node), [])
        for key in ("shop/cart:1", "shop/cart:2", "shop/name", "x", "\x1b:1"):
            self.dht(node, "put", key, "12345")
        self.dht(node, "put", "--db=3", "shop/a", "1234567")
        self.assertEqual(self.usage(node),
                         [(0, "shop/", 3, 46), (3, "shop/", 1, 13), (0, "\x1b:", 1, 8), (0, "", 1, 6)])
        self.assertEqual(self.usage(node, "shop/"), [(0, "shop/cart:", 2, 32), (0, "shop/", 1, 14)])
        self.assertEqual(self.usage(node, "--db=3", "--separators=o"), [(3, "sho", 1, 13)])
        self.assertRegex(self.dht(node, "du", "--limit=3"), rb"\\x1b:\n +1 +6 .*\(others\)\n +6 +73 .*\(total\)\n$")

    def test_a_prefix_is_deleted_on_all_members_and_in_one_database(self):
        a, b = self.cluster(2)
        self.fill(a, 2000, value_bytes=1)
        self.dht(a, "put", "--db=3", "key-1", "")
        self.dht(b, "del", "--prefix=key-1", says="Deleted 1111 entries in database 0.")
        self.assertEqual(len(self.entries(a)), 889)
        self.assertEqual(self.json(a, "del", "--db=3", "--prefix=k"), {"deleted": 1})
        self.assertIn(b'operation="delete_prefix"', a.get("/metrics"))

    def test_a_plus_is_no_blank(self):
        node = self.node()
        for key in ("a+b", "a b"):
            self.dht(node, "put", key, "")
        self.dht(node, "del", "--prefix=a+")
        self.assertEqual(self.dht(node, "ls"), b"a b\n")

    def test_an_empty_or_doubtful_prefix_is_refused(self):
        for arguments in ([], ["--prefix", ""], ["--prefix="], ["--prefix=", "--json"], ["--prefix=", "k"],
                          ["k", "--prefix=p"], ["--prefix=p", "--if-version=1"]):
            self.dht(NOWHERE, "del", *arguments, code=BAD_USAGE, says="--prefix")
        self.dht(NOWHERE, "restore", "backups", "--prefix", "", code=BAD_USAGE, says="must not be empty")

    def test_a_flag_and_a_value_may_end_with_an_equals_sign(self):
        node = self.node()
        for key in ("a=2", "a=1", "ab"):
            self.dht(node, "put", key, "")
        self.assertEqual(self.dht(node, "ls", "--sort=", "a="), b"a=1\na=2\n")
        self.assertEqual(self.json(node, "del", "--prefix=a="), {"deleted": 2})
        self.dht(node, "top", "--sort=", "--once", code=BAD_USAGE, says="has no value")

    def test_a_value_may_be_the_name_of_a_command_or_option(self):
        node = self.node()
        for key in ("top", "--db=2"):
            self.dht(node, "put", "--", key, "")
        self.assertEqual(self.dht(node, "ls", "--sort=", "top"), b"top\n")
        for option in ("--db=2", "--json", "-q"):
            self.dht(node, "del", "--prefix", option, code=BAD_USAGE, says="'--prefix' has no value")
        self.assertEqual(self.json(node, "del", "--prefix=--db=2"), {"deleted": 1})

    def test_an_empty_value_does_not_turn_a_check_off(self):
        for arguments in (["backup", "backups", "--force="], ["import", "file", "--no-checksum="],
                          ["status", "--wait"]):
            self.dht(NOWHERE, *arguments, code=BAD_USAGE, says="has no value")

    def test_a_deletion_is_a_flush_for_roles_and_audit(self):
        file = self.directory / "tokens"
        tokens = {role: role * 10 for role in ("write", "operate")}
        file.write_text("".join(f"{role} {role} shop/ {hashlib.sha256(token.encode()).hexdigest()}\n"
                                for role, token in tokens.items()), encoding="utf-8")
        node = self.node(f"--tokens={file}", "--flush-role=operate", "--audit-prefix=shop/")
        with mock.patch.dict(os.environ, DHT_TOKEN=tokens["write"]):
            self.dht(node, "put", "--db=3", "shop/a", "")
            self.dht(node, "del", "--db=3", "--prefix=shop/", code=REFUSED, says="--flush-role")
        with mock.patch.dict(os.environ, DHT_TOKEN=tokens["operate"]):
            self.dht(node, "del", "--db=3", "--prefix=s", code=REFUSED, says="token's prefix")
            self.dht(node, "del", "--db=3", "--prefix=shop/", says="Deleted 1 entry")
        wait_for("the audit line", lambda: "is done (deleted keys: 1)" in node.log())
        self.assertEqual(node.log().count('audit: flush of prefix "shop/" in database 3 requested by token "op'), 2)
        self.assertNotIn("audit: delete of", node.log())


unittest.main()
