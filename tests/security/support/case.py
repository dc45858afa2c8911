"""The base class of the tests. It owns their files and nodes."""
import contextlib
import itertools
import socket
import unittest

from harness import HOST, free_port, raise_descriptor_limit
from harness.nodes import Servers

from . import DHTD, MIB

# On a busy machine no lease and no time-out must end by accident. A test's own options override these.
DEFAULT_OPTIONS = {"--threads": 2, "--partitions": 16, "--lease": 10000, "--header-timeout": 600, "--idle-timeout": 600}


class NodeTest(unittest.TestCase):
    """A test fails if a node has ended by itself or has logged a defect."""

    def setUp(self):
        self.servers = self.enterContext(Servers(DHTD))
        self.directory = self.servers.directory
        self._numbers = itertools.count()
        self.most_descriptors = raise_descriptor_limit()

    def new(self, kind, *arguments, **options):
        """Makes an object of a class in credentials.py, with new files."""
        return kind(self.directory / f"{kind.__name__}-{next(self._numbers)}", *arguments, **options)

    def own_address(self):
        """An address of this machine that is not loopback. Skips the test if there is none. No packet is sent."""
        with socket.socket(type=socket.SOCK_DGRAM) as probe:
            try:
                probe.connect(("198.51.100.1", 9))
            except OSError:
                self.skipTest("this machine has only loopback")
            return probe.getsockname()[0]

    def launch(self, *options, token=None, tls=None, **node_options):
        """Returns a node that listens. `options` are texts, or objects of credentials.py."""
        words = [word for option in options for word in getattr(option, "options", [option])]
        given = {word.partition("=")[0] for word in words}
        words += [f"{name}={value}" for name, value in DEFAULT_OPTIONS.items() if name not in given]
        node = self.servers.launch_node(f"node-{len(self.servers.all)}", free_port(), *words, **node_options,
                                        access={"token": token, "tls": tls, "source": HOST},
                                        excused=ConnectionRefusedError)
        self.servers.wait_for_log(node, "listening")
        return node

    def start(self, *options, **node_options):
        """Returns a ready node."""
        node = self.launch(*options, **node_options)
        self.wait_for(f"{node.name} is ready", lambda: node.request("GET", "/readyz", tls=None).status == 200)
        return node

    def start_cluster(self, count, *options, **node_options):
        first = self.start(*options, **node_options)
        cluster = [first, *(self.start(*options, join=first, **node_options) for _ in range(count - 1))]
        self.wait_for_members(*cluster)
        return cluster

    def wait_for_members(self, *cluster):
        names = sorted(node.name for node in cluster)
        self.wait_for(f"{names} are the members, and are ready",
                      lambda: all(node.is_ready() and node.members() == names for node in cluster))

    def wait_for(self, what, condition):
        try:
            self.servers.wait_for(what, condition, pause=0.01)
        except SystemExit as failure:
            self.fail(f"{failure}\n{self.servers.log_ends()}")

    def assert_join_refused(self, joiner, reason):
        self.servers.wait_for_log(joiner, reason)
        self.assertEqual(joiner.request("GET", "/readyz", tls=None).status, 503)

    @contextlib.contextmanager
    def assert_memory_grows_less(self, node, limit_mib):
        before = node.peak_bytes()
        yield
        grown_mib = (node.peak_bytes() - before) / MIB
        self.report(f"peak memory +{grown_mib:.0f} MiB, allowed {limit_mib}")
        self.assertLess(grown_mib, limit_mib)

    def report(self, figures):
        print(f"{self.id().partition('.')[2]}: {figures}")
