"""Puts load on a server from another core, and measures the processor time that the server spends."""
import os
import re
import subprocess

from harness.clients import HttpClient
from servers import LOAD_CORE, Failed

HERE = os.path.dirname(os.path.abspath(__file__))
VALUE_BYTES = 100


def wrk(server, method, together, keys, seconds, key_file=None):
    """Microseconds of processor time that the server spent per request."""
    arguments = [method, str(together), str(keys), str(VALUE_BYTES)] + ([key_file] if key_file else [])
    return wrk_script(server, f"{HERE}/load.lua", seconds, 64, *arguments)


def wrk_closing(server, keys, seconds):
    """Like wrk(), with a new connection for each request."""
    return wrk_script(server, f"{HERE}/load.lua", seconds, 64, "GET", "1", str(keys), str(VALUE_BYTES),
                      headers=["-H", "Connection: close"])


def wrk_script(server, script, seconds, connections, *arguments, headers=()):
    return spent(server, [*wrk_command(seconds, connections), *headers, "-s", script,
                          f"http://127.0.0.1:{server.port}", "--", *arguments])


def wrk_path(server, path, seconds, connections=64):
    return spent(server, [*wrk_command(seconds, connections), f"http://127.0.0.1:{server.port}{path}"])


def wrk_command(seconds, connections):
    return ["taskset", "-c", LOAD_CORE, "wrk", "-t1", f"-c{connections}", f"-d{seconds}s"]


def spent(server, command):
    before = server.cpu_seconds()
    output = output_of(command)
    used = server.cpu_seconds() - before
    return used / int(re.search(r"(\d+) requests in", output).group(1)) * 1e6


def output_of(command):
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    trouble = re.search(r"Non-2xx.*|Socket errors.*", result.stdout)
    if result.returncode != 0 or trouble:
        raise Failed(f"the load failed: {trouble.group(0) if trouble else result.stdout}")
    return result.stdout


def fill(port, first, last, token=None):
    """Puts the keys from `first` to `last` - 1, a hundred at a time."""
    with HttpClient(port, token) as client:
        for start in range(first, last, 100):
            numbers = range(start, min(start + 100, last))
            client.send(b"".join(client.encode("PUT", f"/db/key:{n:012}", b"v" * VALUE_BYTES) for n in numbers))
            if (statuses := {client.read().status for _ in numbers}) != {200}:
                raise Failed(f"puts were answered with {statuses}")
