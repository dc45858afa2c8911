"""Real clients find a node through Sentinel, and keep working when this node is killed or stopped.

    sentinel_clients.py DHTD

No acknowledged write may be lost. A client may lose its connection or find no master, but only until the cluster has
healed. The replies to SENTINEL are compared with those of a real Sentinel.
"""
import contextlib
import dataclasses
import sys

from programs import SENTINEL_PROGRAMS
from run_clients import LEASE_MS, Client, kill_during_writes, wait_for_progress

from harness import HOST, free_port, require, say
from harness.nodes import Servers
from harness.resp import Connection, parse

NAME = "mymaster"
CHANNEL = b"+switch-master"


class SentinelClient(Client):
    """The excuse is not used up, because a client fails several times while it looks for another node."""

    node_id = None

    def _use_excuse(self, text):
        if self.has_excuse:
            say(f"{self.name}: excused: {text}")
        return self.has_excuse


def fields_of(description):
    return description if isinstance(description, dict) else dict(zip(description[::2], description[1::2], strict=True))


def fits(ours, theirs):
    """True if the types are equal, and a text is a number in both replies or in none."""
    return type(ours) is type(theirs) and (not isinstance(ours, bytes) or ours.isdigit() == theirs.isdigit())


def has_subset_of_fields(ours, theirs):
    real_fields = fields_of(theirs)
    return fits(ours, theirs) and all(fits(value, real_fields.get(name)) for name, value in fields_of(ours).items())


def has_fitting_items(ours, theirs):
    return bool(ours) and all(has_subset_of_fields(item, theirs[0]) for item in ours)


COMPARISONS = {
    ("get-master-addr-by-name", NAME): lambda ours, theirs: len(ours) == len(theirs) and all(map(fits, ours, theirs)),
    ("master", NAME): has_subset_of_fields,
    ("masters",): has_fitting_items,
    ("sentinels", NAME): has_fitting_items,
    ("replicas", NAME): lambda ours, theirs: ours == theirs,
    ("slaves", NAME): lambda ours, theirs: ours == theirs,
    ("myid",): lambda ours, theirs: len(ours) == len(theirs),
}


def start_real_sentinel(servers):
    """It watches a master without replicas, and knows of another Sentinel, which does not run."""
    port, file = free_port(), servers.directory / "sentinel.conf"
    file.write_text(f"bind {HOST}\nport {port}\ndir {servers.directory}\n"
                    f"sentinel monitor {NAME} {HOST} {servers.start_redis().port} 2\n"
                    f"sentinel known-sentinel {NAME} {HOST} {free_port()} {'a' * 40}\n")
    return servers.wait_until_listening(servers.launch("sentinel", ["redis-server", file, "--sentinel"], port))


def compare_replies(servers, node):
    with Connection(start_real_sentinel(servers).port) as real, Connection(node.port) as dhtd:
        for protocol in 2, 3:
            for connection in real, dhtd:
                require(fields_of(connection.call("HELLO", protocol))[b"proto"] == protocol, "HELLO has failed")
            for words, is_like in COMPARISONS.items():
                ours, theirs = (connection.raw("SENTINEL", *words) for connection in (dhtd, real))
                require(ours[0] == theirs[0] and is_like(parse(ours), parse(theirs)),
                        f"RESP{protocol}, {words}: dhtd answers {ours}, and Sentinel {theirs}")


def kill(servers, clients, node, _):
    kill_during_writes(servers, clients, node)


def stop(_, clients, node, others):
    with Connection(node.port) as subscriber:
        require(subscriber.call("SUBSCRIBE", CHANNEL) == [b"subscribe", CHANNEL, 1], "SUBSCRIBE has failed")
        for client in clients:
            client.has_excuse = True
        node.stop()
        # The node has ended, so it has sent these messages before.
        messages = []
        with contextlib.suppress(ConnectionError):
            while True:
                messages.append(parse(subscriber.read_raw()))
    switches = [f"{NAME} {HOST} {node.port} {HOST} {other.port}".encode() for other in others]
    require(any([b"message", CHANNEL, switch] in messages for switch in switches), f"a subscriber got {messages}")


def check_databases(node, clients):
    with Connection(node.port) as connection:
        require(connection.call("DBSIZE") == 0, "database 0 has keys")
        connection.call("SELECT", 1)
        for client in clients:
            keys = [f"{client.name}-{kind}" for kind in ("value-0", "batch-0-0", "counter-0")]
            require(connection.call("EXISTS", *keys) == len(keys), f"database 1 lacks keys of {client.name}")


def check_failover(servers, end_node, nodes):
    """New clients ask the first node first, so it becomes their node."""
    own, *others = nodes
    with Connection(own.port) as connection:
        own_id = connection.call("SENTINEL", "MYID").decode()
    programs = [dataclasses.replace(program, name=f"{program.name}-{end_node.__name__}")
                for program in SENTINEL_PROGRAMS]
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(SentinelClient(program, (own, others[-1]))) for program in programs]
        for client in clients:
            client.start()
        wait_for_progress(servers, clients)
        elsewhere = [client.name for client in clients if client.node_id != own_id]
        require(not elsewhere, f"{elsewhere} do not use {own}")

        say(f"{end_node.__name__} the node of the clients")
        end_node(servers, clients, own, others)
        servers.wait_until_safe(others)
        wait_for_progress(servers, clients)
        for client in clients:
            client.has_excuse = False
        wait_for_progress(servers, clients)
        failed = [client.name for client in clients if not client.is_alive()]
        require(not failed, ", ".join(failed))
        check_databases(others[0], clients)


def main(dhtd):
    with Servers(dhtd) as servers:
        nodes = servers.start_cluster(4, "--partitions=64", f"--lease={LEASE_MS}")
        compare_replies(servers, nodes[0])
        # The first node is the leader, so its failover takes longest.
        check_failover(servers, kill, nodes)
        check_failover(servers, stop, nodes[1:])
        say("all clients have found another node")


if __name__ == "__main__":
    main(sys.argv[1])
