"""The examples embedded_server and client of a release work together. Neither runs by itself.

    server_and_client_test.py EMBEDDED_SERVER CLIENT
"""
import subprocess
import sys
import urllib.request

from harness import PATIENCE, require
from harness.nodes import Servers


def main(embedded_server, client):
    with Servers(embedded_server) as servers:
        node = servers.start_node("--partitions=16", "--lease=10000")
        address = f"{node.host}:{node.port}"
        without_proxy = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        for number in 1, 2:
            with without_proxy.open(f"http://{address}/visits/home", b"", PATIENCE) as response:
                visits = response.read()
            require(visits == b"%d\n" % number, f"visit {number} gets {visits}")
            line = subprocess.check_output([client, address], text=True, timeout=PATIENCE)
            require(line.startswith(f"run number {number},"), f"run {number} prints {line}")
        node.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
