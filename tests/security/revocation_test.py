"""A token is revoked when its hash has left the tokens file, even if the node cannot use that file."""
import json
import time
import unittest

from support.case import NodeTest
from support.credentials import Tokens, replace_file

MALFORMED = "a note that is no comment\n"
# The node waits for 5 s, because an editor may be writing the file. The first of its polls may come at once.
LEAST_DELAY_S = 4


class RevocationTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.tokens = self.new(Tokens)
        self.removed = self.tokens.add("removed", "write")
        self.commented = self.tokens.add("commented", "write")
        self.original = self.tokens.path.read_text()
        self.node = self.start(self.tokens)

    def statuses(self):
        return [self.node.request("GET", "/kv", token=token).status
                for token in (self.tokens.admin, self.removed, self.commented)]

    def check_revoked_and_restored(self, change_file, expected):
        self.assertEqual(self.statuses(), [200, 200, 200])
        began = time.monotonic()
        change_file()
        self.wait_for("a token is revoked", lambda: 401 in self.statuses())
        self.assertGreaterEqual(time.monotonic() - began, LEAST_DELAY_S)
        self.assertEqual(self.statuses(), expected)
        self.assertEqual(self.node.request("GET", "/kv").status, 401)
        self.servers.wait_for_log(self.node, "cannot be used as a whole")
        self.assertIn('removed "removed" (write)', self.node.log())

        replace_file(self.tokens.path, self.original)
        self.wait_for("all tokens are valid again", lambda: self.statuses() == [200, 200, 200])

    def test_a_malformed_line_keeps_no_removed_or_commented_token(self):
        admin, _, commented = self.original.splitlines(keepends=True)
        self.check_revoked_and_restored(lambda: replace_file(self.tokens.path, f"{admin}{MALFORMED}# {commented}"),
                                        [200, 401, 401])

    def test_a_token_stays_while_its_hash_is_in_a_malformed_line(self):
        admin, _, commented = self.original.splitlines(keepends=True)
        mistyped = admin.replace("operate", "operator")
        self.check_revoked_and_restored(lambda: replace_file(self.tokens.path, mistyped + commented), [200, 401, 200])

    def test_an_unreadable_file_keeps_the_tokens_but_the_node_is_not_healthy(self):
        def faults():
            status = json.loads(self.node.request("GET", "/dht/status", token=self.tokens.admin).body)
            return [fault["kind"] for fault in status["health"]["faults"]]

        # Root can read a file of any mode, but no directory.
        self.tokens.path.unlink()
        self.tokens.path.mkdir()
        self.wait_for("the status has the fault", lambda: faults() == ["credentials_refused"])
        self.assertEqual(self.statuses(), [200, 200, 200])
        self.assertEqual(self.node.request("GET", "/readyz").status, 200)
        self.tokens.path.rmdir()
        replace_file(self.tokens.path, self.original)
        self.wait_for("the node is healthy", lambda: not faults())

    def test_a_deleted_file_revokes_all_tokens(self):
        self.check_revoked_and_restored(self.tokens.path.unlink, [401, 401, 401])


if __name__ == "__main__":
    unittest.main()
