"""The examples embedded_server and client of a release work together. Neither runs by itself.

    server_and_client_test.py EMBEDDED_SERVER CLIENT
"""
import subprocess
import sys

from harness import PATIENCE, require
from harness.nodes import Servers


def main(embedded_server, client):
    with Servers(embedded_server) as servers:
        node = servers.start_node("--partitions=16", "--lease=10000")
        for number in 1, 2:
            visits = node.request("POST", "/visits/home")
            require((visits.status, visits.body) == (200, b"%d\n" % number), f"visit {number} gets {visits}")
            line = subprocess.check_output([client, node.address], text=True, timeout=PATIENCE)
            require(line.startswith(f"run number {number},"), f"run {number} prints {line}")
        node.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
