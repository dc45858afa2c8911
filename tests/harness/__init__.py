"""Starts and watches real processes, for all tests and benchmarks in Python. Run these with PYTHONPATH=tests.

    harness          waiting, ports, and output with the time
    harness.process  one process, its log, and what it uses
    harness.nodes    dhtd nodes, and the owner of a test's nodes and other servers
    harness.clients  raw connections, and HTTP
    harness.resp     Redis' protocol
    harness.metrics  a page of Prometheus metrics
    harness.workers  work on other threads
"""
import atexit
import contextlib
import fcntl
import functools
import os
import random
import resource
import shutil
import socket
import tempfile
import time

HOST = "127.0.0.1"
# Seconds until a wait fails. Only a failing test waits so long.
PATIENCE = 90

_START_S = time.monotonic()
_given_ports = set()

# For nodes that a test starts without harness.process. Their member files must not go into the user's home.
_state_home = tempfile.mkdtemp(prefix="dht-state-")
atexit.register(shutil.rmtree, _state_home, ignore_errors=True)
os.environ["XDG_STATE_HOME"] = _state_home


def now_s():
    return time.monotonic() - _START_S


def say(text):
    print(f"{now_s():8.3f} s  {text}\n", end="", flush=True)


def require(condition, text):
    if not condition:
        raise SystemExit(f"FAILED: {text}")


def wait_for(what, condition, seconds=PATIENCE, pause=0.05):
    """Returns the first true result of `condition`."""
    give_up = time.monotonic() + seconds
    while not (result := condition()):
        require(time.monotonic() < give_up, f"{what}: not within {seconds} s")
        time.sleep(pause)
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


def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex((HOST, port)) == 0


def raise_descriptor_limit():
    """Returns the new limit."""
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    return most


def crc32c(data):
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = (crc >> 1) ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
