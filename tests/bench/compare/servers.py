"""Servers under measurement: started on one core, their processor time and memory read from /proc."""
import contextlib
import os
import re
import signal
import socket
import tempfile
import time

from harness.process import launch

SERVER_CORE, LOAD_CORE, BOTH_CORES = "0", "1", "0,1"


class Failed(Exception):
    """A measurement could not be made. The message says why."""


class Server:
    """One or more processes that are measured together. close() stops them."""

    def __init__(self, cores=SERVER_CORE):
        self.cores = cores
        self.ports = []
        self.processes = []

    @property
    def port(self):
        """The port of the first process, for clients that use only one."""
        return self.ports[0]

    def run(self, *command, port):
        if answers(port):
            raise Failed(f"port {port} is in use already; stop what listens there and try again")
        log = tempfile.NamedTemporaryFile()
        process = launch(["taskset", "-c", self.cores, *command], log.name)
        self.processes.append(process)
        self.ports.append(port)
        deadline = time.monotonic() + 20
        while not answers(port):
            if process.poll() is not None or time.monotonic() > deadline:
                log.seek(0)
                raise Failed(f"{command[0]} did not begin to listen on port {port}: {log.read().decode()[-500:]}")
            time.sleep(0.005)
        return process

    def cpu_seconds(self):
        """Processor time of all threads of its processes and their children."""
        return sum(thread_seconds(pid) for pid in self.pids())

    def resident_bytes(self):
        return sum(status(pid, "VmRSS") for pid in self.pids())

    def forget_peak(self):
        for pid in self.pids():
            with open(f"/proc/{pid}/clear_refs", "w") as file:
                file.write("5")

    def peak_bytes(self):
        """The sum of each process's peak since forget_peak(). The peaks need not have been at the same time."""
        return sum(status(pid, "VmHWM") for pid in self.pids())

    def pids(self):
        for process in self.processes:
            yield process.pid
            yield from children(process.pid)

    def close(self):
        for pid in list(self.pids()):  # and the children, which would not end with their parents
            with contextlib.suppress(OSError):
                os.kill(pid, signal.SIGKILL)
        for process in self.processes:
            process.wait()


def eventually(holds, what, seconds=60):
    deadline = time.monotonic() + seconds
    while not holds():
        if time.monotonic() > deadline:
            raise Failed(f"{what} did not come about within {seconds} s")
        time.sleep(0.002)


def answers(port):
    with contextlib.suppress(OSError):
        socket.create_connection(("127.0.0.1", port), 0.2).close()
        return True
    return False


def children(pid):
    with contextlib.suppress(OSError), open(f"/proc/{pid}/task/{pid}/children") as file:
        for child in file.read().split():
            yield int(child)


def thread_seconds(pid):
    total = 0
    with contextlib.suppress(OSError):
        for thread in os.listdir(f"/proc/{pid}/task"):
            with contextlib.suppress(OSError), open(f"/proc/{pid}/task/{thread}/schedstat") as file:
                total += int(file.read().split()[0])
    return total / 1e9


def status(pid, field):
    with open(f"/proc/{pid}/status") as file:
        return int(re.search(rf"{field}:\s+(\d+) kB", file.read()).group(1)) * 1024


def http(port, method, path, body=b"", headers=""):
    """Sends one request and returns the body of the answer."""
    with socket.create_connection(("127.0.0.1", port)) as connection:
        head = f"{method} {path} HTTP/1.0\r\n{headers}Content-Length: {len(body)}\r\n\r\n"
        connection.sendall(head.encode() + body)
        answer = b"".join(iter(lambda: connection.recv(1 << 16), b""))
    head, _, body = answer.partition(b"\r\n\r\n")
    if head.split(b" ")[1:2] != [b"200"]:
        raise Failed(f"{method} {path} was answered with {head.splitlines()[0].decode()}: {body[:200].decode()}")
    return body
