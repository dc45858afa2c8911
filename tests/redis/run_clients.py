#!/usr/bin/env python3
"""Runs real Redis clients against one cluster while a node joins, a node leaves, and a node is killed.

Usage: run_clients.py DHTD [CLIENT...]     by default all of programs.py; `sh tests/provide.sh redis_long` installs them

No acknowledged write may be lost, no lock held twice, and no increment counted twice. No client may see an error, with
one exception: the one write that a client has under way at the kill may have an unknown outcome.

All clients get the address of two nodes that stay. Cluster clients also connect to the other nodes.
"""
import contextlib
import re
import signal
import sys
import threading
import time

from harness import require, say
from harness.nodes import Servers
from programs import PROGRAMS
from workloads import KEYS

# Seconds between two steps of a client, so that the machine is not the limit.
PAUSE = 0.05
# Twice the default, because a busy machine may stall a node for a second.
LEASE_MS = 2000


class Client(threading.Thread):
    """Runs the workloads of one program, until its first failure or the end of the `with` block."""

    def __init__(self, program, staying):
        super().__init__(name=program.name, daemon=True)
        self.steps = 0
        self.has_excuse = False  # true while one unknown outcome is acceptable
        self.write_gate = threading.Lock()  # the client begins no write while another thread holds the gate
        self.is_at_gate = False
        self._program = program
        self._process = program.start(*staying)
        self._is_ending = False

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self._is_ending = True
        self._process.kill()
        self._process.wait()

    def run(self):
        try:
            workloads = [workload(self) for workload in self._program.workloads]
            while True:
                for workload in workloads:
                    workload.step(self.steps)
                self.steps += 1
                time.sleep(PAUSE)
        except (SystemExit, BrokenPipeError) as failure:
            if not self._is_ending:
                say(f"{self.name}: {failure}")

    def read(self, *words):
        return self._request(" ".join(words), may_fail=self._program.reads_may_fail)

    def write(self, *words):
        self.is_at_gate = True
        with self.write_gate:
            self.is_at_gate = False
        return self._request(" ".join(words), may_fail=True)

    def excuse_repetition(self):
        """Returns True if the library may have sent the last write twice."""
        return self._program.repeats_writes and self._use_excuse("the library has repeated a write")

    def _request(self, request, may_fail):
        print(request, file=self._process.stdin, flush=True)
        answer = self._process.stdout.readline().strip() or "the program has ended"
        status, _, result = answer.partition(" ")
        if status == "ok":
            return result
        is_unknown = may_fail and re.search(self._program.unknown_outcome, result)
        require(is_unknown and self._use_excuse(f"{request.split()[0]}: {result[:70]}"), f"{request}: {answer}")
        return None

    def _use_excuse(self, text):
        if not self.has_excuse:
            return False
        self.has_excuse = False
        say(f"{self.name}: excused: {text}")
        return True


def start_clients(stack, client_class, programs, nodes):
    """Starts one program at a time: many interpreters that start together could make a first request time out."""
    clients = []
    for program in programs:
        say(f"{program.name} starts")
        clients.append(stack.enter_context(client_class(program, nodes)))
        clients[-1].write("check")
    for client in clients:
        client.start()
    return clients


def wait_for_progress(servers, clients):
    """Waits until each client has visited all its keys again, or has failed."""
    goals = {client: client.steps + 1 + KEYS for client in clients}
    for client, goal in goals.items():
        servers.wait_for(f"{client.name} makes progress", lambda: client.steps >= goal or not client.is_alive())


def kill_during_writes(servers, clients, node):
    """Pauses the node, lets each client begin a write, and kills the node. So many writes are under way."""
    for client in clients:
        client.write_gate.acquire()
    servers.wait_for("all clients are about to write",
                     lambda: all(client.is_at_gate or not client.is_alive() for client in clients))
    node.process.send_signal(signal.SIGSTOP)
    for client in clients:
        client.has_excuse = True
        client.write_gate.release()
    time.sleep(2 * PAUSE)
    node.kill()


def change_members(servers, clients, killed, leaving, staying):
    say("a node joins")
    joined = servers.start_node("--lua", join=staying[0])
    servers.wait_until_safe([killed, leaving, *staying, joined])
    wait_for_progress(servers, clients)

    say("a node leaves")
    leaving.stop()
    servers.wait_until_safe([killed, *staying, joined])
    wait_for_progress(servers, clients)

    say("a node is killed")
    kill_during_writes(servers, clients, killed)
    servers.wait_until_safe([*staying, joined])
    wait_for_progress(servers, clients)


def main():
    programs = {program.name: program for program in PROGRAMS}
    names = sys.argv[2:] or list(programs)
    if len(sys.argv) < 2 or not set(names) <= set(programs):
        sys.exit(__doc__)
    with Servers(sys.argv[1]) as servers, contextlib.ExitStack() as stack:
        # The first node is the leader, so its failover takes longest.
        killed, leaving, *staying = servers.start_cluster(4, "--lua", f"--lease={LEASE_MS}")
        clients = start_clients(stack, Client, [programs[name] for name in names], staying)
        wait_for_progress(servers, clients)
        change_members(servers, clients, killed, leaving, staying)
        failed = [client.name for client in clients if not client.is_alive()]
        require(not failed, ", ".join(failed))
        say(f"{len(clients)} clients made {sum(client.steps for client in clients)} steps")


if __name__ == "__main__":
    main()
