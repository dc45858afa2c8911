"""Parts of the comparison: dhtd and Redis, both under the load of redis-benchmark."""
import functools

import load
from servers import BOTH_CORES


def part_redis(bench):
    """GET and SET in Redis' protocol on one node, and two threads compared with one. The two threads run on both cores,
    one of which the load uses, too."""
    with bench.programs.nodes(1, redis_option="--redis-port") as node:
        ours = filled(bench, node, node.redis_port)
        with bench.programs.redis() as redis:
            theirs = filled(bench, redis, redis.port)
            for command, together, goal in (("GET", 1, 0.9), ("GET", 16, 0.9), ("SET", 1, 0.8), ("SET", 16, 0.6)):
                bench.compare(f"{command}, {together} at a time", lambda: ours(command, together),
                              "Redis", lambda: theirs(command, together), f"<= {goal}")
            with bench.programs.ruler("redis") as ruler:
                least = filled(bench, ruler, ruler.port)
                bench.compare("the ruler's SET, 1 at a time", lambda: least("SET", 1), "Redis", lambda: theirs("SET", 1))
        with bench.programs.nodes(1, threads=2, first_port=19100, cores=BOTH_CORES, redis_option="--redis-port") as two:
            threaded = filled(bench, two, two.redis_port)
            for command in ("GET", "SET"):
                bench.compare(f"{command}, two threads", lambda: threaded(command, 1),
                              "one thread", lambda: ours(command, 1), "<= 1.15")


def part_redis_cluster(bench):
    """A cluster client on three nodes with two copies, and on three Redis masters with a replica each. Only dhtd waits
    for the copy. redis-benchmark 7.0 puts all keys of a node into one hash slot."""
    with bench.programs.nodes(3, copies=2, redis_option="--redis-cluster-port") as nodes, \
            bench.programs.redis_cluster(3) as redis:
        ours = filled(bench, nodes, nodes.redis_port, primaries=3)
        theirs = filled(bench, redis, redis.port, primaries=3)
        for command, goal in (("GET", 0.9), ("SET", 1.3)):
            bench.compare(f"{command}, three nodes, two copies", lambda: ours(command, 1),
                          "Redis Cluster", lambda: theirs(command, 1), f"<= {goal}")


def filled(bench, server, port, primaries=1):
    """Fills the server. Returns a function of a command and the length of the pipeline, which measures once."""
    cost = functools.partial(load.redis_requests, server, port, keys=bench.keys // primaries, cluster=primaries > 1)
    cost("SET", 16, 3 * bench.keys)  # The keys are random: 95 % of them exist afterwards.
    return lambda command, together: cost(command, together, bench.redis_requests * (1 if together == 1 else 6))
