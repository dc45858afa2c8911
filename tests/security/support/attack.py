"""The base class of the tests in which clients overload a node."""
import contextlib

from . import MIB
from .case import NodeTest
from .load import GoodClient

# With one thread the good client shares its thread with all attackers.
OPTIONS = ("--threads=1", "--max-request-memory=16M")
LARGE_VALUE = b"x" * MIB


class AttackTest(NodeTest):

    @contextlib.contextmanager
    def under_attack(self, node, memory_mib=64):
        with self.assert_memory_grows_less(node, memory_mib), GoodClient(node).running() as good:
            yield
            self.assertEqual(node.request("PUT", "/db/new-client", b"value").status, 200)
        self.report(good.summary())

    def wait_until_memory_is_returned(self, node):
        self.wait_for("no request holds memory", lambda: node.metric("dhtd_request_memory_bytes") == 0)
