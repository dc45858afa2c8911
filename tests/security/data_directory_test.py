"""Other users cannot read a data directory, whoever has created it."""
import stat
import unittest

from support.case import NodeTest


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


class DataDirectoryTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.data = self.directory / "data"

    def start_without_umask(self):
        return self.start(f"--data-dir={self.data}", wrapper=("sh", "-c", 'umask 0 && exec "$@"', "sh"))

    def test_a_new_directory_is_only_for_its_owner(self):
        self.start_without_umask()
        self.assertEqual(mode_of(self.data), 0o700)

    def test_a_directory_from_mkdir_is_closed_to_others_but_not_to_the_group(self):
        self.data.mkdir()
        self.data.chmod(0o755)
        node = self.start_without_umask()
        self.assertEqual(node.request("PUT", "/kv/key", b"value").status, 201)
        node.stop()
        self.assertEqual(mode_of(self.data), 0o750)
        self.assertEqual([path.name for path in self.data.rglob("*") if mode_of(path) & stat.S_IRWXO], [])

    def test_a_directory_with_entries_is_closed_at_the_next_start(self):
        node = self.start_without_umask()
        self.assertEqual(node.request("PUT", "/kv/key", b"value").status, 201)
        node.stop()
        self.data.chmod(0o775)
        node.start()
        self.wait_for("the node serves its entry", lambda: node.get("/kv/key") == b"value")
        self.assertEqual(mode_of(self.data), 0o770)


if __name__ == "__main__":
    unittest.main()
