"""Starts and stops the nodes, keeps the load on the serving nodes, and waits for the cluster's states."""
import contextlib
import functools
import resource
import threading
import time
from collections.abc import Callable, Sequence

from harness import free_port, free_ports
from harness.nodes import Node, Servers, join_option
from harness.site import Site
from harness.workers import repeating
from load import Load
from traffic import PeerTraffic

FIRST_NODES = 3
LEASE_LAPSED = "holds no lease any more"
SAMPLE_SECONDS = 0.1
# The leader plans moves in rounds, so the cluster can look settled between two rounds.
STABLE_SECONDS = 0.4


class Cluster:

    def __init__(self, servers: Servers, site: Site | None, options: Sequence[str], load: Load) -> None:
        self.nodes: list[Node] = servers.all
        self._servers = servers
        self._add_node = site.add_node if site else functools.partial(servers.add_node, on_disk=True)
        self._seed_ports = site.ports if site else free_ports(FIRST_NODES)
        self._options = [*options, join_option(self._seed_ports)]
        # A node serves from when it is ready until it is told to stop or to leave. The values are its logged lapses.
        self._serving: dict[Node, int] = {}
        self._written_by_ended = 0
        self._load = load
        self._is_loaded = False
        self._lapsed_leases = 0
        # Guards the next two members, which the sampler's thread updates.
        self._lock = threading.Lock()
        self._traffic = PeerTraffic()
        self._peak_memory = 0
        servers.enter_context(repeating(self._sample, SAMPLE_SECONDS))

    @property
    def serving(self) -> list[Node]:
        return [node for node in self.nodes if node in self._serving]

    @property
    def ports(self) -> list[int]:
        return [node.port for node in self.serving]

    def bootstrap(self) -> None:
        for port in self._seed_ports:
            self._add(port).start()
        for node in self.nodes:
            self._admit(node)
        self.wait_until_settled()

    def start_new_node(self) -> Node:
        node = self._add(free_port())
        self.start(node)
        return node

    def start(self, node: Node) -> None:
        node.start()
        self._admit(node)

    def stop(self, node: Node) -> None:
        self.withdraw(node)
        self._end(lambda: node.stop(self._servers.patience))

    def kill(self, node: Node) -> None:
        """The load uses the node until the node has ended, because nothing announces a crash."""
        self._end(node.kill)
        self.withdraw(node)

    def withdraw(self, node: Node) -> None:
        """Takes the node from the load, as a balancer would."""
        self._count_lapsed_leases()
        self._serving.pop(node, None)
        self.set_load(self._is_loaded)

    def set_load(self, is_on: bool) -> None:
        self._is_loaded = is_on
        self._load.use(self.ports if is_on else [])

    def wait_until_settled(self) -> float:
        """Returns the time since which the serving nodes have all copies, in even shares."""
        since: float | None = None

        def is_stable() -> bool:
            nonlocal since
            since = (since or time.monotonic()) if self._is_settled() else None
            return since is not None and time.monotonic() - since >= STABLE_SECONDS

        self._servers.wait_for(f"{self.serving} have all copies, in even shares", is_stable, pause=0.2)
        assert since is not None
        return since

    def sent_bytes(self) -> int:
        """The bytes between the nodes so far. Also samples the memory."""
        with self._lock:
            nodes = [node for node in self.nodes if node.process and node.process.returncode is None]
            self._peak_memory = max([self._peak_memory, *(node.peak_bytes() for node in nodes)])
            return self._traffic.sample(nodes)

    def written_bytes(self) -> int:
        return self._written_by_ended + sum(int(node.written_bytes()) for node in self._servers.running)

    def take_peak_memory(self) -> int:
        """The peak resident memory of the largest node since the last call."""
        self.sent_bytes()
        with self._lock:
            for node in self._servers.running:
                node.forget_peak()
            peak, self._peak_memory = self._peak_memory, 0
            return peak

    def take_lapsed_leases(self) -> int:
        """How often serving nodes have lost their lease since the last call."""
        self._count_lapsed_leases()
        count, self._lapsed_leases = self._lapsed_leases, 0
        return count

    def _add(self, port: int) -> Node:
        name = f"node-{len(self.nodes)}"
        return self._add_node(name, port, *self._options, f"--zone={name}")

    def _admit(self, node: Node) -> None:
        self._servers.wait_for(f"{node.name} is ready", node.is_ready)
        self._serving[node] = node.log().count(LEASE_LAPSED)
        self.set_load(self._is_loaded)

    def _end(self, end_node: Callable[[], object]) -> None:
        self._servers.check()
        self.sent_bytes()  # the counters of the node's connections end with the process
        # The final write_bytes of /proc/PID/io are added to the usage of the ended children, in blocks.
        blocks = resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock
        end_node()
        self._written_by_ended += 512 * (resource.getrusage(resource.RUSAGE_CHILDREN).ru_oublock - blocks)

    def _is_settled(self) -> bool:
        nodes = self.serving
        if not all(node.is_safe_with(nodes) for node in nodes):
            return False
        members = nodes[0].status().get("members", [])
        copies = [member["primary"] + member["backup"] for member in members if member["state"] != "down"]
        if not copies or max(copies) - min(copies) > 2:
            return False
        return len(nodes) < FIRST_NODES or all(node.get("/dht/safe-to-stop") for node in nodes)

    def _count_lapsed_leases(self) -> None:
        for node, counted in self._serving.items():
            self._serving[node] = node.log().count(LEASE_LAPSED)
            self._lapsed_leases += self._serving[node] - counted

    def _sample(self) -> None:
        # The main thread samples too, and reports a lasting error.
        with contextlib.suppress(OSError):
            self.sent_bytes()
