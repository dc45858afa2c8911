"""Twenty clients on three nodes increment one field. The sum is exact.

    hot_field.py DHTD

Each node's share of the increments is only printed, because it depends on the machine: clients of the primary save a
hop. scenario/edit_test.cc requires, in virtual time, that no node gets less than half of its share.
"""
import collections
import concurrent.futures
import sys

from harness import require
from harness.nodes import Servers
from harness.resp import Connection

CLIENTS = 20
TOTAL = 30_000


def increment_until_total(port):
    """Returns the sums that this client has seen."""
    with Connection(port) as connection:
        sums = []
        while not sums or sums[-1] < TOTAL:
            reply = connection.call("HINCRBY", "page", "visits", 1)
            require(isinstance(reply, int), f"HINCRBY answered {reply}")
            sums.append(reply)
        return sums


def main(dhtd):
    # The long lease keeps a slow machine from causing a failover.
    with Servers(dhtd) as servers, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        nodes = servers.start_cluster(3, "--partitions=16", "--lease=10000")
        ports = [nodes[client % len(nodes)].port for client in range(CLIENTS)]
        seen = list(pool.map(increment_until_total, ports))
        all_sums = sorted(one for sums in seen for one in sums)
        require(all_sums == list(range(1, len(all_sums) + 1)), "a sum is missing, or was answered twice")
        with Connection(ports[0]) as connection:
            require(int(connection.call("HGET", "page", "visits")) == len(all_sums), "the field has another sum")
    counts = collections.Counter()
    for port, sums in zip(ports, seen, strict=True):
        counts[port] += len(sums)
    shares = [counts[port] / len(all_sums) / (ports.count(port) / CLIENTS) for port in counts]
    print("Each node has this part of its share:", *(f"{share:.2f}" for share in shares))


if __name__ == "__main__":
    main(sys.argv[1])
