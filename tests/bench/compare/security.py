"""Parts of the comparison: what TLS and tokens cost."""
import functools
import subprocess
import tempfile
import time

import load
from harness.metrics import Page
from servers import LOAD_CORE, Failed, eventually, http

CONNECTIONS = 64


def part_tls(bench):
    """GET on kept connections with and without TLS, at one node that allows both, and with and without a token."""
    dhtd = bench.programs.dhtd
    with tempfile.TemporaryDirectory() as folder:
        load.output_of([dhtd, "make-certificate", folder])
        token = load.output_of([dhtd, "make-token", f"{folder}/tokens", "bench", "write", "key:"]).strip()
        tls = ("--tls", "optional", "--tls-certificate", f"{folder}/certificate.pem", "--tls-key", f"{folder}/key.pem")
        with bench.programs.nodes(1, options=tls) as node, \
                bench.programs.nodes(1, options=("--tokens", f"{folder}/tokens")) as guarded:
            load.fill(node.port, 0, bench.keys)
            load.fill(guarded.port, 0, bench.keys, token)
            compare_gets(bench, "HTTP", http_load, node, guarded, token)
            compare_gets(bench, "Redis", redis_load, node, guarded, token)


def compare_gets(bench, protocol, load_command, node, guarded, token):
    for together in bench.tls_pipelines:
        cost = functools.partial(cost_of_get, bench, load_command, together)
        bench.compare(f"{protocol} GET with TLS, {together} at a time", lambda: cost(node, tls=True),
                      "without TLS", lambda: cost(node))
        bench.compare(f"{protocol} GET with a token, {together} at a time", lambda: cost(guarded, token=token),
                      "without a token", lambda: cost(node))


def cost_of_get(bench, load_command, together, node, tls=False, token=None):
    """Microseconds of processor time. The measurement begins after the handshakes: each costs hundreds of GETs."""
    served = functools.partial(successful_gets, node, token)
    warmed_up = served() + 30 * CONNECTIONS * together
    with subprocess.Popen(load_command(node.port, together, bench.keys, tls, token), stdout=subprocess.DEVNULL,
                          stderr=subprocess.PIPE, text=True) as process:
        try:
            eventually(lambda: process.poll() is not None or served() >= warmed_up, "the first answers to the load")
            gets_before, seconds_before = served(), node.cpu_seconds()
            time.sleep(bench.tls_seconds)
            if process.poll() is not None:
                raise Failed(f"the load failed: {process.stderr.read()}")
            eventually(lambda: served() > gets_before, "further answers to the load")
            gets, seconds = served() - gets_before, node.cpu_seconds() - seconds_before
            return seconds / gets * 1e6
        finally:
            process.kill()


def http_load(port, together, keys, tls, token):
    return [*load.wrk_command(600, CONNECTIONS), *(["-H", f"Authorization: Bearer {token}"] if token else []),
            "-s", f"{load.HERE}/load.lua", f"{'https' if tls else 'http'}://127.0.0.1:{port}",
            "--", "GET", str(together), str(keys), "0"]


def redis_load(port, together, keys, tls, token):
    return ["taskset", "-c", LOAD_CORE, "redis-benchmark", "-p", str(port), "-t", "GET", "-c", str(CONNECTIONS),
            "-n", "100000000", "-r", str(keys), "-P", str(together), "-q", *(["--tls", "--insecure"] if tls else []),
            *(["-a", token] if token else [])]


def successful_gets(node, token):
    page = Page(http(node.port, "GET", "/metrics", token=token).decode())
    return sum(page.values("dhtd_requests_total", operation="get", result="ok"))
