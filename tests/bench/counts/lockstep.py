"""Runs nodes under callgrind, one event loop at a time and in a fixed order. lockstep.cc is the other end.

The kernel's scheduler then has no say in how requests are batched, so a busy machine counts what an idle one counts.
"""
import os
import re
import select
import shutil
import socket
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path

from harness import PATIENCE, free_ports, require
from harness.nodes import Servers, join_option

HOLD, INSTRUMENT, STEP, DUMP = b"h", b"i", b"s", b"d"
SYSTEM_CALLS_OF_A_COMMAND = 2
# glibc then picks its SSE2 functions, which every x86-64 processor has. jemalloc's arenas would follow the cores,
# and its background thread the real time.
SAME_ON_EACH_MACHINE = {
    "GLIBC_TUNABLES": "glibc.cpu.hwcaps=-AVX,-AVX2,-AVX512F,-AVX512VL,-AVX_Fast_Unaligned_Load,-BMI2,-ERMS,-FMA,"
                      "-FMA4,-SSSE3,-SSE4_1,-SSE4_2,Fast_Unaligned_Load",
    "MALLOC_CONF": "narenas:8,background_thread:false,dirty_decay_ms:-1"}


@dataclass(frozen=True)
class Loop:
    thread: int
    epoll: int
    control: socket.socket

    def execute(self, command: bytes) -> None:
        self.control.sendall(command)
        require(self.control.recv(1), "an event loop has ended")


class Lockstep:
    """A cluster whose clocks stand still, and that works only within run()."""

    def __init__(self, servers: Servers, library: Path, size: int, on_disk: bool) -> None:
        self._servers = servers
        self._steps = 0
        self.ports: list[int] = sorted(free_ports(size))
        # Closed after the nodes have ended, because a node exits if it loses its driver.
        self._descriptors = servers.enter_context(ExitStack())
        self._nodes: dict[socket.socket, list[Loop]] = {self._launch(number, library, on_disk): []
                                                        for number in range(size)}
        for node in servers.all:
            servers.callback(node.kill)
        servers.wait_until_safe(servers.all, pause=0.5)
        for node in servers.all:
            node.get("/db/first")  # the first request of a new node waits for a timer
        servers.wait_for("each node calls epoll_wait in the preloaded library",
                         lambda: self._hold_loops() and all(self._nodes.values()))

    def _launch(self, number: int, library: Path, on_disk: bool) -> socket.socket:
        path = self._servers.directory / f"{number}.socket"
        listener: socket.socket = self._descriptors.enter_context(
            socket.create_server(str(path), family=socket.AF_UNIX))
        # The long lease keeps slow nodes in the cluster until their clocks stop.
        self._servers.add_node(
            f"node-{number}", self.ports[number], "--threads=1", "--lease=10000", "--max-batching-delay=0",
            "--replicas=2",  # as in the recorded counts
            *([join_option(self.ports), f"--expect={len(self.ports)}"] if len(self.ports) > 1 else []), on_disk=on_disk,
            wrapper=["valgrind", "--tool=callgrind", "--vgdb=no", "--instr-atstart=no", "--collect-systime=yes",
                     f"--callgrind-out-file={self._servers.directory}/profile-{number}"],
            variables={"LD_PRELOAD": str(library), "DHT_LOCKSTEP_SOCKET": str(path),
                       "DHT_LOCKSTEP_SEED": str(number + 1), **SAME_ON_EACH_MACHINE}).start()
        return listener

    def _hold_loops(self) -> list[Loop]:
        """Returns all loops. A loop connects when it first sleeps, which may be after its node is ready."""
        while listeners := select.select(list(self._nodes), [], [], 0)[0]:
            control = self._descriptors.enter_context(listeners[0].accept()[0])
            control.settimeout(PATIENCE)
            thread, (epoll,), _, _ = socket.recv_fds(control, 4, 1)
            self._descriptors.callback(os.close, epoll)
            loop = Loop(int.from_bytes(thread, sys.byteorder), epoll, control)
            loop.execute(HOLD)
            self._nodes[listeners[0]].append(loop)
        return [loop for loops in self._nodes.values() for loop in sorted(loops, key=lambda loop: loop.thread)]

    def run(self, clients: Sequence[socket.socket]) -> list[socket.socket]:
        """Runs the loops until all are idle and some of `clients` can read. Returns these clients."""
        loops = self._hold_loops()
        epolls = [loop.epoll for loop in loops]
        while True:
            ready = select.select([*epolls, *clients], [], [], PATIENCE)[0]
            require(ready, f"no response within {PATIENCE} s. The clocks stand still: does a request wait for a timer?")
            if set(epolls).isdisjoint(ready):
                return ready
            for loop in loops:
                while select.select([loop.epoll], [], [], 0)[0]:
                    loop.execute(STEP)
                    self._steps += 1

    def tell_nodes(self, command: bytes) -> None:
        for loops in self._nodes.values():
            loops[0].execute(command)

    def count(self, work: Callable[[], None], keep_as: Path | None) -> tuple[int, int]:
        """Returns the instructions and the system calls of all nodes."""
        self._take_counts(None)  # callgrind's command "zero" would keep the system calls
        work()
        return self._take_counts(keep_as)

    def _take_counts(self, keep_as: Path | None) -> tuple[int, int]:
        self.tell_nodes(DUMP)
        instructions, system_calls = 0, -SYSTEM_CALLS_OF_A_COMMAND * (self._steps + len(self._nodes))
        self._steps = 0
        for number in range(len(self._nodes)):
            profile, = self._servers.directory.glob(f"profile-{number}.*")
            totals, = re.findall(rb"^totals: (\d+) (\d+)", profile.read_bytes(), re.MULTILINE)
            instructions += int(totals[0])
            system_calls += int(totals[1])
            if keep_as:
                shutil.copy(profile, f"{keep_as}.{number}")
            profile.unlink()
        return instructions, system_calls
