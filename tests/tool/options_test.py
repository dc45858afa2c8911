"""Options with which dhtd would be less safe than its user believes."""
import os
import subprocess
import unittest

from harness import HOST, PATIENCE, free_port
from harness.resp import error_code
from tool_case import BAD_USAGE, DHTD, ToolTest


class OptionsTest(ToolTest):

    def check_refused(self, says, *options, directory=None, **variables):
        """Checks that both a start and --check fail."""
        for check in (["--check"], []):
            done = subprocess.run([DHTD, f"--host={HOST}", f"--port={free_port()}", *options, *check], cwd=directory,
                                  env=os.environ | variables, capture_output=True, text=True, timeout=PATIENCE,
                                  check=False)
            self.assertEqual(done.returncode, BAD_USAGE, done)
            self.assertIn(says, done.stderr)

    def test_a_misspelled_variable_stops_the_start(self):
        for variable, meant in (("DHTD_MAXMEMORY", "DHTD_MAX_MEMORY"), ("DHTD_DATADIR", "DHTD_DATA_DIR"),
                                ("DHTD_TOKEN", "DHTD_TOKENS")):
            self.check_refused(f"Did you mean {meant}?", **{variable: "1G"})

    def test_variables_that_are_no_slip_do_not_stop_the_start(self):
        self.node("--max-memory=64M", variables={"DHTD_MAXMEMORY": "64M", "DHTD_DATADIR": "",
                                                 "DHTD_SERVICE_HOST": HOST, "DHTD_PORT_9876_TCP_PORT": "9876"})

    def test_a_safety_option_without_effect_stops_the_start(self):
        self.check_refused("needs --data-dir", "--sync=always")
        self.check_refused("needs --tokens", "--flush-role=operate")

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_a_member_file_must_not_be_a_directory(self):
        (self.directory / "member").mkdir()
        self.check_refused("names a directory", f"--data-dir={self.directory}/data",
                           f"--member-file={self.directory}/member", f"--join={HOST}:{free_port()}", "--expect=3")

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_a_relative_data_directory_begins_at_the_file_of_options(self):
        first, second = self.directory / "first", self.directory / "second"
        for folder in (first, second):
            folder.mkdir()
            (folder / "dhtd.conf").write_text("data-dir = data\n")
        node = self.node(f"--config={first}/dhtd.conf", wrapper=("env", f"--chdir={second}"))
        self.dht(node, "put", "key", "value")
        node.stop()
        self.check_refused("Write the full path", f"--config={second}/dhtd.conf", directory=first)
        self.assertEqual(os.listdir(second), ["dhtd.conf"])
        again = self.node("--config=first/dhtd.conf", port=node.port, wrapper=("env", f"--chdir={self.directory}"))
        self.assertEqual(self.dht(again, "get", "key"), b"value")

    def test_a_full_collection_answers_oom(self):
        for options, code in (([], "OOM"), (["--full-collection-error=err"], "ERR")):
            with self.node("--max-value-bytes=1000", *options).redis() as redis:
                self.assertEqual(redis.call("SADD", "set", "a" * 600, "b" * 600), 2)
                self.assertEqual(error_code(redis.call("SADD", "set", "c" * 1001)), code)
                long_key = "k" * 1025  # its collection cannot become a tree
                self.assertEqual(redis.call("SADD", long_key, "a" * 600), 1)
                self.assertEqual(error_code(redis.call("SADD", long_key, "b" * 600)), code)


if __name__ == "__main__":
    unittest.main()
