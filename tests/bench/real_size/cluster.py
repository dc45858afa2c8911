"""Starts and stops the nodes, keeps the load on the serving nodes, and waits for the cluster's states."""
import contextlib
import signal
import threading
import time
from collections.abc import Callable, Sequence
from pathlib import Path

from harness import HOST, free_port, require
from harness.nodes import Node as HarnessNode
from load import Load
from node import Node
from traffic import PeerTraffic

FIRST_NODES = 3
SAMPLE_SECONDS = 0.1
# The leader plans moves in rounds, so the cluster can look settled between two rounds.
STABLE_SECONDS = 0.4


class Cluster:

    def __init__(self, command: Sequence[str], data: Path, logs: Path, load: Load, timeout: float) -> None:
        self.nodes: list[Node] = []
        self.timeout = timeout
        self._seed_ports = [free_port() for _ in range(FIRST_NODES)]
        self._command = [*command, "--join=" + ",".join(f"{HOST}:{port}" for port in self._seed_ports)]
        self._data = data
        self._logs = logs
        self._load = load
        self._is_loaded = False
        self._lapsed_leases = 0
        # Guards the next two members, which the sampler's thread updates.
        self._lock = threading.Lock()
        self._traffic = PeerTraffic()
        self._peak_memory = 0
        self._closed = threading.Event()
        threading.Thread(target=self._sample_until_closed, daemon=True).start()

    def close(self) -> None:
        self._closed.set()
        processes = [node.process for node in self.nodes if node.process]
        for process in processes:
            process.kill()
        for process in processes:
            process.wait(self.timeout)

    @property
    def serving(self) -> list[Node]:
        return [node for node in self.nodes if node.is_serving]

    @property
    def ports(self) -> list[int]:
        return [node.port for node in self.serving]

    def bootstrap(self) -> None:
        for port in self._seed_ports:
            self._add(port).launch()
        for node in self.nodes:
            self._admit(node)
        self.wait_until_settled()

    def start_new_node(self) -> Node:
        node = self._add(free_port())
        self.start(node)
        return node

    def start(self, node: Node) -> None:
        node.launch()
        self._admit(node)

    def stop(self, node: Node) -> None:
        self.withdraw(node)
        code = self._end(node, signal.SIGTERM)
        require(code == 0, f"{node.name} ended with exit code {code} after SIGTERM")

    def kill(self, node: Node) -> None:
        """The load uses the node until the node has ended, because nothing announces a crash."""
        self._end(node, signal.SIGKILL)
        self.withdraw(node)

    def withdraw(self, node: Node) -> None:
        """Takes the node from the load, as a balancer would."""
        self._count_lapsed_leases()
        node.is_serving = False
        self.set_load(self._is_loaded)

    def set_load(self, is_on: bool) -> None:
        self._is_loaded = is_on
        self._load.use(self.ports if is_on else [])

    def check(self) -> None:
        for node in self.nodes:
            code = node.reap()
            require(code is None, f"{node.name} ended by itself with exit code {code}")

    def wait_for(self, what: str, condition: Callable[[], bool], pause: float = 0.2) -> None:
        give_up = time.monotonic() + self.timeout
        while not condition():
            self.check()
            require(time.monotonic() < give_up, f"not within {self.timeout:.0f} s: {what}")
            time.sleep(pause)

    def wait_until_settled(self) -> float:
        """Returns the time since which the serving nodes have all copies, in even shares."""
        since: float | None = None

        def is_stable() -> bool:
            nonlocal since
            since = (since or time.monotonic()) if self._is_settled() else None
            return since is not None and time.monotonic() - since >= STABLE_SECONDS

        self.wait_for(f"{[node.name for node in self.serving]} have all copies, in even shares", is_stable)
        assert since is not None
        return since

    def sent_bytes(self) -> int:
        """The bytes between the nodes so far. Also samples the memory."""
        with self._lock:
            nodes = list(self.nodes)
            self._peak_memory = max([self._peak_memory, *(node.peak_memory_bytes() for node in nodes)])
            pids = [process.pid for node in nodes if (process := node.process)]
            return self._traffic.sample(pids, {node.port for node in nodes})

    def written_bytes(self) -> int:
        return sum(node.written_bytes() for node in self.nodes)

    def take_peak_memory(self) -> int:
        """The peak resident memory of the largest node since the last call."""
        self.sent_bytes()
        with self._lock:
            for node in self.nodes:
                node.reset_peak_memory()
            peak, self._peak_memory = self._peak_memory, 0
            return peak

    def take_lapsed_leases(self) -> int:
        """How often serving nodes have lost their lease since the last call."""
        self._count_lapsed_leases()
        count, self._lapsed_leases = self._lapsed_leases, 0
        return count

    def _add(self, port: int) -> Node:
        self.nodes.append(Node(f"node-{len(self.nodes)}", port, self._command, self._data, self._logs))
        return self.nodes[-1]

    def _admit(self, node: Node) -> None:
        self.wait_for(f"{node.name} is ready", lambda: node.answers("/readyz"), pause=0.05)
        self._count_lapsed_leases()
        node.is_serving = True
        self.set_load(self._is_loaded)

    def _end(self, node: Node, number: signal.Signals) -> int:
        self.check()
        self.sent_bytes()  # the counters of the node's connections end with the process
        node.send_signal(number)
        give_up = time.monotonic() + self.timeout
        while (code := node.reap()) is None:
            require(time.monotonic() < give_up, f"{node.name} still runs {self.timeout:.0f} s after {number.name}")
            time.sleep(0.02)
        return code

    def _is_settled(self) -> bool:
        nodes = self.serving
        if not all(HarnessNode.is_safe_with(node, nodes) for node in nodes):
            return False
        members = nodes[0].status().get("members", [])
        copies = [member["primary"] + member["backup"] for member in members if member["state"] != "down"]
        if not copies or max(copies) - min(copies) > 2:
            return False
        return len(nodes) < FIRST_NODES or all(node.answers("/dht/safe-to-stop") for node in nodes)

    def _count_lapsed_leases(self) -> None:
        for node in self.nodes:
            count = node.take_lapsed_leases()
            self._lapsed_leases += count if node.is_serving else 0

    def _sample_until_closed(self) -> None:
        # The main thread samples too, and reports a lasting error.
        while not self._closed.wait(SAMPLE_SECONDS):
            with contextlib.suppress(OSError):
                self.sent_bytes()
