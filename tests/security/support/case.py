"""The base class of the tests. It owns their files and nodes."""
import contextlib
import itertools
import pathlib
import resource
import tempfile
import time
import unittest

from harness import PATIENCE

from . import DHTD, MIB
from .node import Node

# On a busy machine no lease and no time-out must end by accident. A test's own options override these.
DEFAULT_OPTIONS = {"--threads": 2, "--partitions": 16, "--lease": 10000, "--header-timeout": 600, "--idle-timeout": 600}


class NodeTest(unittest.TestCase):
    """A test fails if a node has ended by itself or has logged a defect."""

    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self._numbers = itertools.count()
        self._nodes = []
        _, self.most_descriptors = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (self.most_descriptors, self.most_descriptors))

    def new(self, kind, *arguments, **options):
        """Makes an object of a class in credentials.py, with new files."""
        return kind(self.directory / f"{kind.__name__}-{next(self._numbers)}", *arguments, **options)

    def launch(self, *options, join=None, **node_options):
        """Returns a node that listens. `options` are texts, or objects of credentials.py."""
        words = [word for option in options for word in getattr(option, "options", [option])]
        given = {word.partition("=")[0] for word in words}
        words += [f"{name}={value}" for name, value in DEFAULT_OPTIONS.items() if name not in given]
        words += [f"--join={join.address}"] if join else []
        node = Node(f"node-{len(self._nodes)}", [DHTD, *words], self.directory, **node_options)
        self._nodes.append(node)
        self.addCleanup(node.check)
        self.addCleanup(node.kill)
        self.wait_for_log(node, "listening")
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

    def wait_for_log(self, node, text, times=1):
        self.wait_for(f"{node.name} logs '{text}'", lambda: node.log().count(text) >= times)

    def wait_for(self, what, condition):
        give_up = time.monotonic() + PATIENCE
        while not condition():
            if time.monotonic() > give_up:
                logs = ("\n".join([f"--- {node.name}", *node.log().splitlines()[-20:]]) for node in self._nodes)
                self.fail("\n".join([f"Not within {PATIENCE} s: {what}", *logs]))
            time.sleep(0.01)

    def assert_join_refused(self, joiner, reason):
        self.wait_for_log(joiner, reason)
        self.assertEqual(joiner.request("GET", "/readyz", tls=None).status, 503)

    @contextlib.contextmanager
    def assert_memory_grows_less(self, node, limit_mib):
        before = node.peak_resident_bytes()
        yield
        grown_mib = (node.peak_resident_bytes() - before) / MIB
        self.report(f"peak memory +{grown_mib:.0f} MiB, allowed {limit_mib}")
        self.assertLess(grown_mib, limit_mib)

    def report(self, figures):
        print(f"{self.id().partition('.')[2]}: {figures}")
