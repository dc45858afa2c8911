"""Servers under measurement: started on one core, their processor time and memory read from /proc."""
import os
from pathlib import Path

from harness import wait_for
from harness.clients import request
from harness.nodes import Servers

SERVER_CORE, LOAD_CORE, BOTH_CORES = "0", "1", "0,1"


class Failed(Exception):
    """A measurement could not be made. The message says why."""


class Server(Servers):
    """One or more processes that are measured together."""

    def __init__(self, dhtd=None, cores=SERVER_CORE, parent=None):
        super().__init__(dhtd, parent, wrapper=["taskset", "-c", cores])

    @property
    def ports(self):
        return [server.port for server in self.all]

    @property
    def port(self):
        """The port of the first process, for clients that use only one."""
        return self.ports[0]

    def run(self, *command, port):
        self.wait_until_listening(self.launch(f"server-{port}", command, port))

    def cpu_seconds(self):
        """Also of children that have ended, because Valkey rewrites its log in one."""
        ticks = sum(int(field) for server in self.running
                    for field in Path(f"/proc/{server.process.pid}/stat").read_text().split()[15:17])
        return sum(server.cpu_seconds() for server in self.all) + ticks / os.sysconf("SC_CLK_TCK")

    def resident_bytes(self):
        return sum(server.resident_bytes() for server in self.all)

    def written_bytes(self):
        return sum(server.written_bytes() for server in self.all)

    def forget_peak(self):
        for server in self.all:
            server.forget_peak()

    def peak_bytes(self):
        """The sum of each process's peak since forget_peak(). The peaks need not have been at the same time."""
        return sum(server.peak_bytes() for server in self.all)


def eventually(holds, what, seconds=60):
    wait_for(what, holds, seconds, pause=0.002)


def http(port, method, path, body=b"", token=None):
    """Sends one request and returns the body of the answer."""
    answer = request(method, path, body, port=port, token=token)
    if answer.status != 200:
        raise Failed(f"{method} {path} was answered with {answer.status}: {answer.body[:200]}")
    return answer.body
