"""Starts and watches real processes, for all tests and benchmarks in Python. Run these with PYTHONPATH=tests.

    harness          waiting, ports and plain HTTP requests
    harness.process  one process and its log
    harness.nodes    dhtd nodes, clusters of them, and redis-server
    harness.resp     a raw connection that speaks Redis' protocol
"""
import contextlib
import fcntl
import functools
import http.client
import os
import random
import socket
import tempfile
import time

HOST = "127.0.0.1"
# Seconds until a wait fails. Only a failing test waits so long.
PATIENCE = 90

_given_ports = set()


def require(condition, text):
    if not condition:
        raise SystemExit(f"FAILED: {text}")


def wait_for(what, condition, seconds=PATIENCE):
    """Returns the first true result of `condition`."""
    give_up = time.monotonic() + seconds
    while not (result := condition()):
        require(time.monotonic() < give_up, f"{what}: not within {seconds} s")
        time.sleep(0.05)
    return result


@functools.cache
def _port_locks():
    """A file in which each test process locks one byte for each of its ports. Closing it would release them."""
    return os.open(os.path.join(tempfile.gettempdir(), f"dht-test-ports-{os.getuid()}"), os.O_RDWR | os.O_CREAT, 0o600)


def free_port():
    """A free port below the range from which the system takes the ports of outgoing connections.

    No other test gets it while this process runs, even if nothing listens there yet.
    """
    while True:
        port = random.randrange(10000, 32000)
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((HOST, port))
            fcntl.lockf(_port_locks(), fcntl.LOCK_EX | fcntl.LOCK_NB, 1, port)
            if port not in _given_ports:
                _given_ports.add(port)
                return port


def free_ports(count):
    return [free_port() for _ in range(count)]


def http_get(port, path, host=HOST):
    """The body of the answer, or None unless the status is 200."""
    with contextlib.closing(http.client.HTTPConnection(host, port, timeout=PATIENCE)) as connection:
        try:
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read() if response.status == 200 else None
        except OSError:
            return None
