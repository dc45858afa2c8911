"""The base class of the tests of `dht`. Meson names the programs in the variables DHT and DHTD."""
import contextlib
import json
import os
import pty
import subprocess
import unittest

from harness import HOST, PATIENCE, free_port
from harness.nodes import Servers

DHT = os.environ["DHT"]
DHTD = os.environ["DHTD"]
NO, BAD_USAGE, UNAVAILABLE, OUTCOME_UNKNOWN, REFUSED, BAD_FILE, BACKUP_SHRANK = range(1, 8)
NOWHERE = f"{HOST}:{free_port()}"
# The lease must not end by accident on a busy machine.
NODE_OPTIONS = ("--threads=1", "--partitions=64", "--lease=3000")
# A slow node must carry out a batch before the deadline of its requests.
FILL_BATCH_LINES = 50


def address(node):
    return node if isinstance(node, str) else f"{HOST}:{node.port}"


class ToolTest(unittest.TestCase):

    def setUp(self):
        self.servers = self.enterContext(Servers(DHTD))
        self.directory = self.servers.directory

    def node(self, *options, **placement):
        return self.servers.start_node(*NODE_OPTIONS, *options, **placement)

    def cluster(self, count, *options, **settings):
        return self.servers.start_cluster(count, *NODE_OPTIONS, *options, **settings)

    def unraised_node(self, *options, **settings):
        """Returns the only member of a cluster that uses protocol version 6, and may raise it."""
        founder, node = self.node("--keep-protocol", *options, **settings), self.node(*options, **settings)
        self.assertEqual(node.request("POST", "/dht/join", address(founder)).status, 200)
        founder.stop()
        self.servers.wait_until_safe([node])
        return node

    def begin(self, node, *arguments, stderr=subprocess.PIPE):
        """Starts dht, and returns its process."""
        process = subprocess.Popen([DHT, *arguments], env={**os.environ, "DHT_SERVER": address(node)},
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=stderr)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def end(self, process, code=0, says="", stdin=None):
        """Checks the exit code and the standard error of dht, and returns its standard output."""
        out, err = process.communicate(stdin, timeout=PATIENCE)
        self.assertEqual(process.returncode, code, (process.args, err))
        self.assertIn(says.encode(), err or b"")
        return out

    def dht(self, node, *arguments, **expected):
        return self.end(self.begin(node, *arguments), **expected)

    def json(self, node, *arguments):
        return json.loads(self.dht(node, *arguments, "--json"))

    def status_text(self, node):
        """Checks the width of dht status, and returns its words in one line."""
        text = self.dht(node, "status").decode()
        self.assertLessEqual(max(map(len, text.splitlines())), 80, text)
        return " ".join(text.split())

    def on_terminal(self, node, *arguments):
        """Returns what dht writes to its standard error if this is a terminal."""
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        process = self.begin(node, *arguments, stderr=terminal)
        os.close(terminal)
        shown = b""
        with contextlib.suppress(OSError):
            while piece := os.read(screen, 4096):
                shown += piece
        self.end(process)
        return shown.decode()

    def fill(self, node, count, value_bytes=100):
        lines = [json.dumps({"op": "put", "key": f"key-{i}", "value": f"{i:0{value_bytes}}"}) for i in range(count)]
        for first in range(0, count, FILL_BATCH_LINES):
            batch = lines[first:first + FILL_BATCH_LINES]
            answers = node.request("POST", "/batch", "\n".join(batch)).body
            self.assertEqual(answers.count(b'"status":201'), len(batch), answers[-200:])

    def entries(self, node):
        return set(self.dht(node, "ls", "--values").splitlines())
