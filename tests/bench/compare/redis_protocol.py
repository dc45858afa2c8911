"""Parts of the comparison: dhtd and Redis, both under the load of redis-benchmark."""
import functools
import time

import load
from programs import redis_cli
from servers import BOTH_CORES

CASES = (("GET", 1), ("GET", 16), ("SET", 1), ("SET", 16))


def part_redis(bench):
    """GET and SET in Redis' protocol on one node, and two threads compared with one. The two threads run on both cores,
    one of which the load uses, too."""
    with bench.programs.nodes(1, redis_option="--redis-port") as node:
        ours = filled(bench, node, node.redis_port)
        with bench.programs.redis() as redis:
            theirs = filled(bench, redis, redis.port)
            time.sleep(bench.quiet_seconds)
            for name, server, port in (("dhtd", node, node.redis_port), (bench.programs.redis_name, redis, redis.port)):
                entries = int(redis_cli("-p", str(port), "dbsize"))
                bench.figure(f"memory of {name} per entry, 16 + 100 bytes", server.resident_bytes() / entries, "bytes")
            for command, together in CASES:
                bench.compare(f"{command}, {together} at a time", lambda: ours(command, together),
                              bench.programs.redis_name, lambda: theirs(command, together))
            with bench.programs.ruler("redis") as ruler:
                least = filled(bench, ruler, ruler.port)
                bench.compare("the baseline's SET, 1 at a time", lambda: least("SET", 1), bench.programs.redis_name, lambda: theirs("SET", 1))
        with bench.programs.nodes(1, threads=2, cores=BOTH_CORES, redis_option="--redis-port") as two:
            threaded = filled(bench, two, two.redis_port)
            for command in ("GET", "SET"):
                bench.compare(f"{command}, two threads", lambda: threaded(command, 1),
                              "one thread", lambda: ours(command, 1))


def part_redis_cluster(bench):
    """A cluster client on three nodes with two copies, and on three Redis masters with a replica each. Only dhtd waits
    for the copy. redis-benchmark 7.0 puts all keys of a node into one hash slot."""
    with bench.programs.nodes(3, copies=2, redis_option="--redis-cluster-port") as nodes, \
            bench.programs.redis_cluster(3) as redis:
        ours = filled(bench, nodes, nodes.redis_port, primaries=3)
        theirs = filled(bench, redis, redis.port, primaries=3)
        for command, together in CASES:
            bench.compare(f"{command}, three nodes, {together} at a time", lambda: ours(command, together),
                          f"{bench.programs.redis_name} Cluster", lambda: theirs(command, together))


def filled(bench, server, port, primaries=1):
    """Fills the server. Returns a function of a command and the length of the pipeline, which measures once."""
    cost = functools.partial(load.redis_requests, server, port, keys=bench.keys // primaries, cluster=primaries > 1)
    cost("SET", 16, 3 * bench.keys)  # The keys are random: 95 % of them exist afterwards.
    return lambda command, together: cost(command, together, bench.redis_requests * (1 if together == 1 else 6))
