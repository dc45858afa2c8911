"""The programs that are compared: where they are, and what each is started with."""
import contextlib
import json
import subprocess
import time

from harness import HOST, free_port, free_ports, is_listening
from harness.resp import Connection
from servers import SERVER_CORE, Failed, Server, eventually, http

# Of each Redis primary. That makes three copies, as dhtd has by default.
REPLICAS = 2


class Nodes(Server):
    """A cluster of dhtd nodes, measured as one server. `redis_option` names the option that opens `redis_port`."""

    def __init__(self, program, options, cores, redis_option, disk):
        super().__init__(program, cores, disk)
        self.options = options
        self.on_disk = bool(disk)
        self.redis_option = redis_option
        self.redis_port = free_port()

    def start(self):
        """Starts one more node, which does not join yet."""
        redis_port = free_port() if self.all else self.redis_port
        redis = [self.redis_option, redis_port] if self.redis_option else []
        node = self.add_node(f"n{len(self.all)}", free_port(), *self.options, *redis, on_disk=self.on_disk)
        self.wait_until_listening(node.start())
        if redis:
            eventually(lambda: is_listening(redis_port), f"a listener on port {redis_port}")

    def join_newest(self):
        """Seconds until the newest node is a member and nothing moves any more."""
        begun = time.monotonic()
        http(self.ports[-1], "POST", "/dht/join", f"127.0.0.1:{self.port}".encode())
        eventually(self.settled, "the end of the moves")
        return time.monotonic() - begun

    def settled(self):
        status = json.loads(http(self.port, "GET", "/dht/status"))
        parts = status["partitions"]
        shares = [member["primary"] for member in status["members"]]
        return (len(shares) == len(self.ports) and max(shares) - min(shares) <= 1 and parts["moving"] == 0
                and parts["healthy"] == parts["total"])


class Programs:
    def __init__(self, build, dhtd=None, redis_server="valkey-server"):
        self.redis_server = redis_server
        self.redis_name = "Valkey" if "valkey" in redis_server else "Redis"
        self.build = build
        self.dhtd = dhtd or f"{build}/apps/dhtd/dhtd"
        self.ruler_program = f"{build}/tests/bench/bench_ruler"
        self.mixed_load = f"{build}/tests/bench/bench_mixed_load"
        self.turn_load = f"{build}/tests/bench/bench_turn_load"
        self.zipf_load = f"{build}/tests/bench/bench_zipf_load"
        self.transfer_load = f"{build}/tests/bench/bench_transfer_load"
        self.client_load = f"{build}/tests/bench/bench_client"

    @contextlib.contextmanager
    def ruler(self, *how):
        with Server() as server:
            server.run(self.ruler_program, port := free_port(), *how, port=port)
            yield server

    @contextlib.contextmanager
    def nodes(self, count, copies=None, threads=1, cores=SERVER_CORE, redis_option=None, options=(), disk=None):
        """A cluster of dhtd; clients use the port of its first node. The data directories are in the folder `disk`.

        Without `copies` the cluster has the default of dhtd.
        """
        options = [f"--threads={threads}", *([f"--replicas={copies}"] if copies else []), *options]
        with Nodes(self.dhtd, options, cores, redis_option, disk) as nodes:
            for number in range(count):
                nodes.start()
                if number > 0:
                    nodes.join_newest()
            yield nodes

    @contextlib.contextmanager
    def redis(self, *keeping, disk=None):
        """Stores nothing on disk unless the options `keeping` say so."""
        with Server(parent=disk) as server:
            server.start_redis(*keeping, program=self.redis_server)
            yield server

    @contextlib.contextmanager
    def redis_shards(self, count):
        """Independent primaries with two replicas each. The first ports are those of the primaries."""
        with Server() as server:
            for _ in range(count):
                server.start_redis("--repl-diskless-sync-delay", "0", program=self.redis_server)
            for number, port in enumerate(server.ports * REPLICAS):
                server.start_redis("--replicaof", HOST, port, "--dbfilename", f"{number}.rdb",
                                   program=self.redis_server)
            for port in server.ports[:count]:
                with Connection(port) as connection:
                    connection.pipeline([("SET", "replicated", 1), ("WAIT", REPLICAS, 0)])
            yield server

    @contextlib.contextmanager
    def redis_cluster(self, masters):
        """A cluster without replicas."""
        with Server() as server:
            for bus_port in free_ports(masters):
                server.start_redis("--cluster-enabled", "yes", "--cluster-config-file", f"{bus_port}.conf",
                                   "--cluster-port", bus_port, program=self.redis_server)
            redis_cli("--cluster", "create", *(f"127.0.0.1:{port}" for port in server.ports), "--cluster-yes")
            server.wait_for("the Redis Cluster", lambda: all(
                "cluster_state:ok" in redis_cli("-p", str(port), "cluster", "info") for port in server.ports))
            yield server

    @contextlib.contextmanager
    def kvrocks(self, disk):
        """Syncs each write. It keeps its default of several workers, because only different workers share a sync."""
        with Server(parent=disk) as server:
            server.run("kvrocks", "--bind", HOST, "--port", port := free_port(), "--dir", server.directory,
                       "--log-dir", "stdout", "--rocksdb.write_options.sync", "yes", port=port)
            yield server

    @contextlib.contextmanager
    def nginx(self, directory):
        """Serves a constant at /constant and the files of `directory`."""
        with Server() as server:
            folder, port = server.directory, free_port()
            path = folder / "nginx.conf"
            path.write_text(f"""daemon off; pid {folder}/pid; error_log {folder}/error.log; worker_processes 1;
                user root; events {{ worker_connections 1024; }}
                http {{ access_log off; keepalive_requests 1000000000; sendfile off; client_body_temp_path {folder};
                server {{ listen 127.0.0.1:{port}; root {directory};
                location = /constant {{ return 200 "{'x' * 100}"; }} }} }}""")
            server.run("nginx", "-c", path, "-p", folder, port=port)
            yield server


def redis_cli(*arguments):
    result = subprocess.run(["redis-cli", *arguments], capture_output=True, text=True)
    if result.returncode != 0:
        raise Failed(f"redis-cli failed: {result.stdout[-500:]}{result.stderr}")
    return result.stdout
