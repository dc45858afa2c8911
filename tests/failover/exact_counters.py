"""Twenty threads increment counters through kills and pauses of one node at a time.

They use a dht::Client, and HTTP and Redis connections to a node that survives. No outcome may be unknown, and each
counter must equal its acknowledged increments.
"""
import argparse
import collections
import contextlib
import random
import signal
import subprocess
import time

from harness import free_ports, require, say
from harness.nodes import Servers, join_option
from harness.resp import error_code
from harness.site import Site
from harness.workers import Workers

CLIENT_THREADS, THREADS_OF_A_PROTOCOL = 8, 6


def add_nodes(servers, cluster):
    """Returns the credentials for counting_client."""
    if cluster == "memory":
        ports = free_ports(3)
        for name, port in zip("abc", ports, strict=True):
            servers.add_node(name, port, "--threads=1", join_option(ports))
        return []
    site = Site(servers)
    site.add_nodes("--threads=1")
    return [site.token, site.authority.read_text()]


def add_over_http(connection, key, endings):
    status = connection.request("POST", f"/kv/{key}?add=1").status
    endings[{200: "acknowledged", 201: "acknowledged", 503: "refused"}.get(status, "unknown")] += 1


def add_over_redis(connection, key, endings):
    endings[{None: "acknowledged", "TRYAGAIN": "refused"}.get(error_code(connection.call("INCR", key)), "unknown")] += 1


def fail_over(servers, is_pause, counts):
    victim, survivor = random.sample(servers.all, 2)
    workers = Workers()
    with contextlib.ExitStack() as stack:
        for connect, add in ((survivor.http, add_over_http), (survivor.redis, add_over_redis)):
            for number in range(THREADS_OF_A_PROTOCOL):
                key = f"{connect.__name__}{number}"
                workers.repeat(0.02, add, stack.enter_context(connect()), key, counts[key])
        stack.callback(workers.stop)
        time.sleep(1)
        say(f"{victim} is {'paused' if is_pause else 'killed'}")
        victim.process.send_signal(signal.SIGSTOP) if is_pause else victim.kill()

        def has_taken_over():
            status = survivor.status()
            is_up = any(one["name"] == victim.name and one["state"] != "down" for one in status["members"])
            return not is_up and status["ready"] and status["partitions"]["unserved"] == 0

        servers.wait_for("the backups take over", has_taken_over, pause=0.2)
        victim.process.send_signal(signal.SIGCONT) if is_pause else victim.start()
        servers.wait_until_safe(servers.all, pause=0.5)
    require(not workers.errors, workers.errors)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("counting_client")
    parser.add_argument("cluster", choices=["memory", "production"])
    parser.add_argument("--faults", type=int, default=40, help="every second one is a pause")
    parser.add_argument("--deadline-ms", default="7000", help="of the Client; the default is that of make-cluster")
    options = parser.parse_args()
    counts = collections.defaultdict(collections.Counter)
    with Servers(options.dhtd) as servers:
        credentials = add_nodes(servers, options.cluster)
        servers.wait_until_safe([node.start() for node in servers.all])
        command = [options.counting_client, ",".join(node.address for node in servers.all), str(CLIENT_THREADS),
                   options.deadline_ms, *credentials]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            for fault in range(options.faults):
                fail_over(servers, fault % 2 == 1, counts)
            for key, *numbers in map(str.split, client.communicate()[0].splitlines()):
                counts[key].update(dict(zip(("acknowledged", "refused", "unknown"), map(int, numbers), strict=True)))
        say(dict(sum(counts.values(), collections.Counter())))
        require(len(counts) == CLIENT_THREADS + 2 * THREADS_OF_A_PROTOCOL, "a thread has not reported")
        values = {key: int(servers.all[0].get(f"/kv/{key}")) for key in counts}
        wrong = {key: (values[key], endings) for key, endings in counts.items()
                 if endings["unknown"] or values[key] != endings["acknowledged"]}
        require(not wrong, f"these counters are not exact: {wrong}")


if __name__ == "__main__":
    main()
