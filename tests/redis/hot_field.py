"""Twenty clients on three nodes increment one field, and then share one sliding-window limiter. Both count exactly.

    hot_field.py DHTD

Each node's share is only printed, because it depends on the machine: clients of the primary save a hop.
scenario/edit_test.cc requires, in virtual time, that no node gets less than half of its share of the increments.
"""
import collections
import concurrent.futures
import sys
import threading

from harness import PATIENCE, require
from harness.nodes import Servers
from harness.resp import Connection

CLIENTS = 20
TOTAL = 30_000
LIMIT = 1000
# No request leaves the window during the test.
WINDOW_MS = 3_600_000
# Returns the request's place in the window, or 0 for a refusal.
LIMITER = """
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
redis.call('ZREMRANGEBYSCORE', KEYS[1], '-inf', now - ARGV[1])
local count = redis.call('ZCARD', KEYS[1])
if count >= tonumber(ARGV[2]) then return 0 end
redis.call('ZADD', KEYS[1], now, ARGV[3])
redis.call('PEXPIRE', KEYS[1], ARGV[1])
return count + 1
"""


def increment_until_total(port):
    """Returns the sums that this client has seen."""
    with Connection(port) as connection:
        sums = []
        while not sums or sums[-1] < TOTAL:
            reply = connection.call("HINCRBY", "page", "visits", 1)
            require(isinstance(reply, int), f"HINCRBY answered {reply}")
            sums.append(reply)
        return sums


def ask_until_refused(port, client, start):
    """Returns the places in the window that this client has got."""
    with Connection(port) as connection:
        digest = connection.call("SCRIPT", "LOAD", LIMITER)
        start.wait(PATIENCE)
        places = []
        while place := connection.call("EVALSHA", digest, 1, "window", WINDOW_MS, LIMIT, f"{client}-{len(places)}"):
            require(isinstance(place, int) and len(places) < LIMIT, f"the limiter answered {place}")
            places.append(place)
        return places


def print_shares(what, ports, results):
    counts = collections.Counter()
    for port, numbers in zip(ports, results, strict=True):
        counts[port] += len(numbers)
    shares = [counts[port] / counts.total() / (ports.count(port) / CLIENTS) for port in counts]
    print(f"Each node has this part of its share of the {what}:", *(f"{share:.2f}" for share in shares))


def check_field(pool, ports):
    seen = list(pool.map(increment_until_total, ports))
    all_sums = sorted(one for sums in seen for one in sums)
    require(all_sums == list(range(1, len(all_sums) + 1)), "a sum is missing, or was answered twice")
    with Connection(ports[0]) as connection:
        require(int(connection.call("HGET", "page", "visits")) == len(all_sums), "the field has another sum")
    print_shares("increments", ports, seen)


def check_limiter(pool, ports):
    with Connection(ports[0]) as connection:
        require(connection.call("ZADD", "window", 1, "before the window") == 1, "ZADD has failed")
        start = threading.Barrier(CLIENTS)
        seen = list(pool.map(ask_until_refused, ports, range(CLIENTS), [start] * CLIENTS))
        all_places = sorted(one for places in seen for one in places)
        require(all_places == list(range(1, LIMIT + 1)), f"{len(all_places)} were admitted, or a place was given twice")
        admitted = {f"{client}-{n}".encode() for client, places in enumerate(seen) for n in range(len(places))}
        require(set(connection.call("ZRANGE", "window", 0, -1)) == admitted, "the window has other requests")
        require(0 < connection.call("PTTL", "window") <= WINDOW_MS, "the window does not expire")
    print_shares("admissions", ports, seen)


def main(dhtd):
    # The long lease keeps a slow machine from causing a failover.
    with Servers(dhtd) as servers, concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
        nodes = servers.start_cluster(3, "--lua", "--partitions=16", "--lease=10000")
        ports = [nodes[client % len(nodes)].port for client in range(CLIENTS)]
        check_field(pool, ports)
        check_limiter(pool, ports)


if __name__ == "__main__":
    main(sys.argv[1])
