"""Real clients find a node through Sentinel, and keep working while each node in turn restarts, is killed and leaves.

    sentinel_clients.py DHTD

No acknowledged write may be lost. A client may lose its connection only if its master ends, and find no master only
until the cluster has healed. The replies to SENTINEL are compared with those of a real Sentinel.
"""
import contextlib
import dataclasses
import shutil
import sys

from programs import MAIN_PORT_SENTINEL_PROGRAMS, SENTINEL_PROGRAMS
from run_clients import LEASE_MS, Client, kill_during_writes, start_clients, wait_for_progress

from harness import HOST, free_port, free_ports, require, say
from harness.nodes import Servers, join_option
from harness.resp import Connection, parse

NAME = "mymaster"
CHANNEL = b"+switch-master"


class SentinelClient(Client):
    """The excuse is not used up, because a client fails several times while it looks for another node."""

    connection = None  # see OwnNode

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


def compare_replies(real_port, port):
    with Connection(real_port) as real, Connection(port) as dhtd:
        for protocol in 2, 3:
            for connection in real, dhtd:
                require(fields_of(connection.call("HELLO", protocol))[b"proto"] == protocol, "HELLO has failed")
            for words, is_like in COMPARISONS.items():
                ours, theirs = (connection.raw("SENTINEL", *words) for connection in (dhtd, real))
                require(ours[0] == theirs[0] and is_like(parse(ours), parse(theirs)),
                        f"RESP{protocol}, {words}: dhtd answers {ours}, and Sentinel {theirs}")


def check_ports(servers, node):
    real = start_real_sentinel(servers)
    for port in node.port, node.sentinel_port:
        compare_replies(real.port, port)
    require(ask(node.sentinel_port, "ROLE") == ask(real.port, "ROLE"), "ROLE differs from that of a Sentinel")
    ask(node.port, "SUBSCRIBE", CHANNEL, "+replica-reconf-done")
    servers.wait_for("the node warns of go-redis on its main port", lambda: "go-redis" in node.log())


def ask(port, *words):
    with Connection(port) as connection:
        return connection.call(*words)


def subscribe(port):
    subscriber = Connection(port)
    require(subscriber.call("SUBSCRIBE", CHANNEL) == [b"subscribe", CHANNEL, 1], "SUBSCRIBE has failed")
    return subscriber


def switch_message(old, new):
    return [b"message", CHANNEL, f"{NAME} {HOST} {old.port} {HOST} {new.port}".encode()]


def switches_so_far(subscriber):
    replies = [subscriber.call("PING")]
    while replies[-1][0] != b"pong":
        replies.append(parse(subscriber.read_raw()))
    return [reply for reply in replies if reply[-1].startswith(NAME.encode())]


def wait_for_master(servers, nodes):
    def agreed_master():
        with contextlib.suppress(ConnectionError):
            ports = {int(ask(node.sentinel_port, "SENTINEL", "get-master-addr-by-name", NAME)[1]) for node in nodes}
            return next((node for node in nodes if ports == {node.port}), None)

    return servers.wait_for("all nodes name one of them", agreed_master)


def wait_for_whole_step(servers, clients):
    goals = {client: client.steps + 2 for client in clients}
    for client, goal in goals.items():
        servers.wait_for(f"{client.name} makes a step", lambda c=client, g=goal: c.steps >= g or not c.is_alive())


def kill(servers, clients, node, _):
    kill_during_writes(servers, clients, node)


def stop(_servers, _clients, node, others):
    with subscribe(node.port) as subscriber:
        node.stop()
        # The node has ended, so it has sent these messages before.
        messages = []
        with contextlib.suppress(ConnectionError):
            while True:
                messages.append(parse(subscriber.read_raw()))
    require(any(switch_message(node, other) in messages for other in others), f"the main port announced {messages}")


def leave(_servers, _clients, node, _others):
    """The process goes on, so its clients must be sent away."""
    answer = node.request("POST", "/dht/leave")
    require(answer.status in (200, 204), f"the leave of {node} ends with {answer}")


def check_databases(node, clients):
    with Connection(node.port) as connection:
        require(connection.call("DBSIZE") == 0, "database 0 has keys")
        connection.call("SELECT", 1)
        for client in clients:
            keys = [f"{client.name}-{kind}" for kind in ("value-0", "batch-0-0", "counter-0")]
            require(connection.call("EXISTS", *keys) == len(keys), f"database 1 lacks keys of {client.name}")


def require_use_of(node, clients):
    node_id = ask(node.port, "SENTINEL", "MYID").decode()
    failed = [client.name for client in clients if not client.is_alive() or node_id not in (client.connection or "")]
    require(not failed, f"{failed} have failed, or do not use {node}")


@contextlib.contextmanager
def running_clients(servers, programs, port, sentinels, label):
    programs = [dataclasses.replace(program, name=f"{program.name}-{label}", port=port) for program in programs]
    with contextlib.ExitStack() as stack:
        clients = start_clients(stack, SentinelClient, programs, sentinels)
        wait_for_whole_step(servers, clients)
        yield clients
        wait_for_progress(servers, clients)
        failed = [client.name for client in clients if not client.is_alive()]
        require(not failed, ", ".join(failed))
        check_databases(sentinels[0], clients)


def check_outage(servers, nodes, node, end_node, clients, main_port_clients=()):
    """Ends `node` and starts it again."""
    others = [other for other in nodes if other is not node]
    everyone = [*clients, *main_port_clients]
    before = wait_for_master(servers, nodes)
    connections = [client.connection for client in clients]
    say(f"{end_node.__name__} {node}; the master is {before}")
    with contextlib.ExitStack() as stack:
        subscribers = [stack.enter_context(subscribe(other.sentinel_port)) for other in others]
        for client in everyone if node is before else main_port_clients:
            client.has_excuse = True
        end_node(servers, everyone, node, others)
        after = wait_for_master(servers, others)
        servers.wait_for("all keys are served", lambda: all(serves_without(other, node) for other in others))
        wait_for_whole_step(servers, everyone)
        require_use_of(after, clients)
        for client in everyone:
            client.has_excuse = False
        if end_node is leave:
            node.kill()
            shutil.rmtree(node.data_directory)
        node.start()
        servers.wait_until_safe(nodes)
        require(wait_for_master(servers, nodes) is after, f"the return of {node} has changed the master")
        wait_for_whole_step(servers, clients)
        for switches in map(switches_so_far, subscribers):
            require(switches == ([switch_message(before, after)] if node is before else []), f"announced: {switches}")
    # Some programs drop their connection after the unknown outcome of a write.
    if node is not before and end_node is not kill:
        require(connections == [client.connection for client in clients], "a client has lost its connection")


def serves_without(node, ended):
    status = node.status()
    is_primary = any(member["name"] == ended.name and member["primary"] for member in status["members"])
    return status["ready"] and not is_primary


def start_nodes(servers):
    ports = free_ports(3)
    nodes = [servers.add_node(f"node-{number}", port, join_option(ports), "--expect=3", "--partitions=16",
                              f"--lease={LEASE_MS}", on_disk=True)
             for number, port in enumerate(ports)]
    for node in nodes:
        node.sentinel_port = free_port()
        node.options.append(f"--sentinel-port={node.sentinel_port}")
        node.start()
    servers.wait_until_safe(nodes)
    return nodes


def main(dhtd):
    with Servers(dhtd) as servers:
        nodes = start_nodes(servers)
        check_ports(servers, wait_for_master(servers, nodes))
        with running_clients(servers, SENTINEL_PROGRAMS, "sentinel_port", nodes[:2], "agreed") as clients:
            for end_node in stop, kill, leave:
                master = wait_for_master(servers, nodes)
                first, second = (node for node in nodes if node is not master)
                # On the main port a client stays with its first Sentinel, even if that node leaves.
                programs = [] if end_node is leave else MAIN_PORT_SENTINEL_PROGRAMS
                with running_clients(servers, programs, "port", (first, second), end_node.__name__) as on_main_port:
                    require_use_of(first, on_main_port)
                    check_outage(servers, nodes, first, end_node, clients, on_main_port)
                for node in second, master:
                    check_outage(servers, nodes, node, end_node, clients)
        say("all clients have followed the master")


if __name__ == "__main__":
    main(sys.argv[1])
