"""Real processes in three zones: they join, the leader's zone is killed, the others heal, and the zone comes back.

    python3 tests/deploy/zones.py DHTD [--nodes N] [--lease MS] [--partitions N] [--disk]
"""
import argparse
import random
import signal
import time

from harness import free_ports, require, wait_for
from harness.nodes import Servers, join_option

KEYS = 1000
STARTED_TOGETHER = 30
PATIENCE_SECONDS = 300


def start(servers, nodes):
    for first in range(0, len(nodes), STARTED_TOGETHER):
        for node in nodes[first:first + STARTED_TOGETHER]:
            node.start()
        wait_until_whole(servers)


def kill_together(nodes):
    for node in nodes:
        node.process.send_signal(signal.SIGSTOP)
    for node in nodes:
        node.kill()


def wait_until(servers, what, condition):
    """Returns the status of any member, when exactly the running nodes are active in it and the condition holds."""
    def matching_status():
        for node in servers.running:
            node.require_no_exit()
        status = random.choice(servers.running).status()
        active = sum(member["state"] == "active" for member in status.get("members", []))
        return active == len(servers.running) and status["ready"] and condition(status) and status
    return wait_for(what, matching_status, PATIENCE_SECONDS)


def wait_until_whole(servers):
    def is_whole(status):
        partitions = status["partitions"]
        are_apart = not any(zone["all_copies"] for zone in status["zones"]["list"])
        is_idle = status["has_statistics"] and not status["operations"]
        return partitions["healthy"] == partitions["total"] and are_apart and is_idle
    return wait_until(servers, "all copies in their zones", is_whole)


def replace_all(servers, old, new):
    for key in range(KEYS):
        if old:
            answer = random.choice(servers.running).request("GET", f"/db/key{key}")
            require((answer.status, answer.body.decode()) == (200, old), f"key{key} is {answer}, not {old}")
        answer = random.choice(servers.running).request("PUT", f"/db/key{key}", new)
        require(answer.status == 200, f"key{key} cannot be written: {answer}")


def timed(what, step):
    begun = time.monotonic()
    result = step()
    print(f"{what}: {time.monotonic() - begun:.1f} s", flush=True)
    return result


def run(servers):
    everybody = servers.all
    timed(f"{len(everybody)} nodes join", lambda: start(servers, everybody))
    status = wait_until(servers, "voters in all zones", lambda status: status["zones"]["survives_loss"])
    leader = int(status["leader"][1:])
    before, seconds = everybody[leader].cpu_seconds(), 2 * status["lease_ms"] / 1000
    time.sleep(seconds)
    print(f"the leader at rest: {(everybody[leader].cpu_seconds() - before) / seconds:.1%} of a core", flush=True)
    replace_all(servers, None, "first")

    zone = everybody[leader % 3::3]
    timed(f"{len(zone)} nodes are killed", lambda: kill_together(zone))
    timed("all partitions are served again",
          lambda: wait_until(servers, "the failover", lambda status: status["partitions"]["unserved"] == 0))
    status = timed("all copies are made again", lambda: wait_until_whole(servers))
    require(not status["zones"]["survives_loss"] and status["zones"]["advice"], "two zones are reported as safe")
    replace_all(servers, "first", "second")

    timed("the zone comes back", lambda: start(servers, zone))
    wait_until(servers, "voters in all zones", lambda status: status["zones"]["survives_loss"])
    replace_all(servers, "second", "third")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--nodes", type=int, default=21)
    parser.add_argument("--lease", default="1000")
    parser.add_argument("--partitions", default="1024")
    parser.add_argument("--disk", action="store_true")
    options = parser.parse_args()
    ports = free_ports(options.nodes)
    with Servers(options.dhtd) as servers:
        for number, port in enumerate(ports):
            servers.add_node(f"n{number}", port, f"--zone=zone{number % 3}", join_option(ports[:3]), "--threads=1",
                             f"--lease={options.lease}", f"--partitions={options.partitions}", on_disk=options.disk)
        run(servers)


main()
