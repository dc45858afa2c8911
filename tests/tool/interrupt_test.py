"""What `dht` says after Ctrl-C, and whether that is true."""
import signal
import socket
import unittest

from harness import PATIENCE
from tool_case import HOST, ToolTest, address


class Interrupt(ToolTest):

    def setUp(self):
        super().setUp()
        # Otherwise dht would inherit an ignored SIGINT from a test that runs in the background.
        signal.signal(signal.SIGINT, signal.default_int_handler)

    def interrupt(self, process, says):
        process.send_signal(signal.SIGINT)
        self.end(process, code=-signal.SIGINT, says=says)

    def test_a_join_and_a_leave_continue(self):
        a, b = (self.node("--move-rate=100K", "--replicas=1") for _ in range(2))
        self.fill(a, 400, value_bytes=1000)
        for command, members in ((["join", address(a)], 2), (["leave"], 1)):
            process = self.begin(b, *command)
            self.servers.wait_for("partitions move", lambda: a.status()["partitions"]["moving"])
            self.interrupt(process, "continues")
            self.dht(a, "status", "--wait=healthy")
            self.assertEqual((len(a.members()), len(self.entries(a))), (members, 400))

    def test_each_long_command_says_what_has_happened(self):
        node, backups = self.node(), self.directory / "backups"
        self.fill(node, 1)
        self.dht(node, "backup", backups)
        silent = self.enterContext(socket.create_server((HOST, 0)))
        silent.settimeout(PATIENCE)
        for line, says in {f"export {self.directory}/file": "has replaced no file. You can delete",
                           f"backup {backups}": "no old one was deleted", f"restore {backups}": "Nothing was restored",
                           f"import {next(backups.glob('*.jsonl'))}": "Nothing was imported",
                           "del --prefix p": "The deletion stops", "verify": "Nothing was verified",
                           "leave": "Nothing was changed", "forget b": "may be removed"}.items():
            process = self.begin(f"{HOST}:{silent.getsockname()[1]}", *line.split())
            with silent.accept()[0]:
                self.interrupt(process, says)


unittest.main()
