"""The programs in clients/, each of which uses one client library.

A program gets a port as its first argument, and the port of another node in OTHER_PORT. It reads one request a line, and
answers `ok RESULT` or `error TEXT`.
Every program knows the request `check`, which tries the features of its library once. The other requests are those of
the program's workloads, see workloads.py. To add a client, write such a program and list it in PROGRAMS.

To change an npm package, edit clients/package.json and run there:
    npm install --package-lock-only --omit-lockfile-registry-resolved
"""
import dataclasses
import os
import pathlib
import subprocess
import sys

from workloads import Batches, Benchmark, Counters, Locks, Messages, OwnNode, Semaphores, SymfonyLocks, Values

SOURCES = pathlib.Path(__file__).resolve().parent / "clients"
BUILD = SOURCES.parents[2] / "build"
# A link to SOURCES beside node_modules, so that Node.js finds the packages as in any project.
NODE_SOURCES = BUILD / "redis/clients"
INTERPRETERS = {".py": [sys.executable, "-B"], ".js": ["node", "--preserve-symlinks", "--preserve-symlinks-main"],
                ".rb": ["ruby"], ".php": ["php"]}


@dataclasses.dataclass
class Program:
    name: str
    command: str
    workloads: tuple
    port: str = "port"  # the attribute of the node
    # Matches the error that the library shows for a write with an unknown outcome.
    unknown_outcome: str = "OUTCOMEUNKNOWN"
    # True if the library hides an unknown outcome and writes again, so that the write may be carried out twice.
    repeats_writes: bool = False
    # True if the error `unknown_outcome` is also possible for a read.
    reads_may_fail: bool = False
    # True if the two nodes change places, so that rivals for a lock use different nodes.
    swaps_nodes: bool = False

    def start(self, node, other_node):
        if self.swaps_nodes:
            node, other_node = other_node, node
        file, *arguments = self.command.split()
        source = (NODE_SOURCES if file.endswith(".js") else SOURCES) / file
        compiled = BUILD / "release/tests/redis" / source.stem
        command = [compiled] if source.suffix == ".c" else [*INTERPRETERS[source.suffix], source]
        # nice: many busy interpreters must not cost a node its lease.
        return subprocess.Popen(["nice", "-n5", *command, str(getattr(node, self.port)), *arguments], text=True,
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                env={**os.environ, "OTHER_PORT": str(getattr(other_node, self.port))})


PROGRAMS = [
    Program("redis-cli", "use_redis_cli.py", (Values, Counters)),
    # redis-cli repeats nothing, so a command fails if it was redirected to the node that is being killed.
    Program("redis-cli-cluster", "use_redis_cli.py -c", (Values, Counters), "cluster_port", reads_may_fail=True,
            unknown_outcome="OUTCOMEUNKNOWN|Connection re(set|fused)|Server closed the connection"),
    Program("redis-benchmark", "use_redis_benchmark.py", (Benchmark,), "redis_port"),
    Program("redis-py", "use_redis_py.py", (Values, Batches, Counters, Locks)),
    Program("redis-py-cluster", "use_redis_py.py cluster", (Values, Batches, Counters, Locks), "cluster_port",
            repeats_writes=True),
    # After any error of its script, `incr` of django-redis reads the counter and writes the sum.
    Program("django-redis", "use_django_redis.py 0", (Values, Batches, Counters, Locks), repeats_writes=True),
    # Its README uses database 1. The locks of the other clients are in database 0.
    Program("django-redis-database-1", "use_django_redis.py 1", (Values, Batches, Counters), repeats_writes=True),
    Program("flask-caching", "use_flask_caching.py", (Values, Batches, Counters)),
    Program("ruby-redis", "use_ruby_redis.rb", (Values, Batches, Counters)),
    Program("php-redis", "use_php_redis.php", (Values, Batches, Counters)),
    # Reading a session writes its lock.
    Program("php-sessions", "use_php_sessions.php", (Values,), reads_may_fail=True),
    Program("laravel", "use_laravel.php", (Values, Batches, Counters)),
    # Reading a tagged entry may write the id of a tag.
    Program("laravel-tags", "use_laravel.php tags", (Values, Counters), reads_may_fail=True),
    Program("hiredis", "use_hiredis.c", (Values, Counters)),
    Program("node-redis", "use_node_redis.js", (Values, Batches, Counters)),
    Program("node-redis-hashes", "use_node_redis_hashes.js", (Values, Counters)),
    Program("socket-io", "use_socket_io.js", (Messages,)),
    Program("socket-io-sharded", "use_socket_io.js sharded", (Messages,)),
    Program("action-cable", "use_action_cable.rb", (Messages,)),
    Program("ioredis", "use_ioredis.js", (Values, Batches, Counters)),
    Program("ioredis-cluster", "use_ioredis.js cluster", (Values, Batches, Counters), "cluster_port",
            repeats_writes=True),
    Program("valkey-glide", "use_valkey_glide.js", (Values, Batches, Counters)),
    Program("connect-redis", "use_connect_redis.js", (Values,)),
    Program("rate-limit-redis", "use_rate_limit_redis.js", (Counters,)),
    Program("redlock-4", "use_redlock.js 4", (Locks,)),
    Program("redlock-5", "use_redlock.js 5", (Locks,)),
    Program("keyv", "use_keyv.js", (Values, Batches)),
    Program("symfony-lock", "use_symfony_lock.php", (SymfonyLocks,)),
    Program("symfony-lock-rival", "use_symfony_lock.php", (SymfonyLocks,), swaps_nodes=True),
    Program("redis-semaphore", "use_redis_semaphore.js", (Semaphores,)),
    Program("redis-semaphore-rival", "use_redis_semaphore.js", (Semaphores,), swaps_nodes=True),
]

# For sentinel_clients.py. Both nodes are their Sentinels.
SENTINEL_WORKLOADS = (Values, Batches, Counters, OwnNode)
MAIN_PORT_SENTINEL_PROGRAMS = [
    Program("redis-py", "use_redis_py_sentinel.py", SENTINEL_WORKLOADS, reads_may_fail=True,
            unknown_outcome="OUTCOMEUNKNOWN|ConnectionError|MasterNotFoundError"),
    # After it has connected again, ioredis sends the commands that got no reply once more.
    Program("ioredis", "use_ioredis_sentinel.js", SENTINEL_WORKLOADS, repeats_writes=True),
    Program("php-redis", "use_php_redis_sentinel.php", SENTINEL_WORKLOADS, reads_may_fail=True,
            unknown_outcome="OUTCOMEUNKNOWN|read error|socket error on read|went away|Connection (lost|refused|reset)"
                            "|No master found"),
]
SENTINEL_PROGRAMS = [
    *MAIN_PORT_SENTINEL_PROGRAMS,
    Program("node-redis", "use_node_redis_sentinel.js", SENTINEL_WORKLOADS, repeats_writes=True),
    Program("ruby-redis", "use_ruby_redis_sentinel.rb", SENTINEL_WORKLOADS, repeats_writes=True, reads_may_fail=True,
            unknown_outcome="OUTCOMEUNKNOWN|ConnectionError|CannotConnectError"),
    Program("predis", "use_predis_sentinel.php", SENTINEL_WORKLOADS, repeats_writes=True, reads_may_fail=True,
            unknown_outcome="OUTCOMEUNKNOWN|No sentinel server available"),
]
