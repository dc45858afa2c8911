"""Real processes in three zones: they join, the leader's zone is killed, the others heal, and the zone comes back.

    python3 tests/deploy/zones.py DHTD [--nodes N] [--lease MS] [--partitions N] [--disk]
"""
import argparse
import json
import pathlib
import random
import sys
import tempfile
import time

from harness import free_ports, require, wait_for
from harness.process import launch
from support import get

HOST = "127.0.0.1"
KEYS = 1000
STARTED_TOGETHER = 30
PATIENCE_SECONDS = 300


class Cluster:
    def __init__(self, options, directory):
        self.options = options
        self.directory = directory
        self.ports = free_ports(options.nodes)
        self.processes = {}  # by number; the zone of a node is its number modulo 3

    def start(self, numbers):
        for first in range(0, len(numbers), STARTED_TOGETHER):
            for number in numbers[first:first + STARTED_TOGETHER]:
                self.processes[number] = launch(self.command(number), self.directory / f"n{number}.log")
            self.wait_until_whole()

    def command(self, number):
        disk = ["--data-dir", self.directory / f"n{number}"] if self.options.disk else []
        return [self.options.dhtd, "--name", f"n{number}", "--zone", f"zone{number % 3}", "--host", HOST,
                "--port", str(self.ports[number]), "--join", ",".join(f"{HOST}:{port}" for port in self.ports[:3]),
                "--lease", self.options.lease, "--partitions", self.options.partitions, "--threads", "1", *disk]

    def kill(self, numbers):
        for number in numbers:
            self.processes[number].kill()
        for number in numbers:
            self.processes.pop(number).wait()

    def ask(self, *request):
        return get(HOST, self.ports[random.choice(list(self.processes))], *request)

    def status_if(self, condition):
        """The status of any member, if exactly the running nodes are active in it and the condition holds."""
        require(all(process.poll() is None for process in self.processes.values()), "a node has ended")
        code, text = self.ask("/dht/status")
        status = json.loads(text) if code == 200 else {"ready": False, "members": []}
        active = sum(member["state"] == "active" for member in status["members"])
        return status["ready"] and active == len(self.processes) and condition(status) and status

    def wait_until(self, what, condition):
        return wait_for(what, lambda: self.status_if(condition), PATIENCE_SECONDS)

    def wait_until_whole(self):
        def is_whole(status):
            partitions = status["partitions"]
            are_apart = not any(zone["all_copies"] for zone in status["zones"]["list"])
            is_idle = status["has_statistics"] and not status["operations"]
            return partitions["healthy"] == partitions["total"] and are_apart and is_idle
        return self.wait_until("all copies in their zones", is_whole)

    def replace_all(self, old, new):
        for key in range(KEYS):
            if old:
                answer = self.ask(f"/db/key{key}")
                require(answer == (200, old), f"key{key} is {answer}, not {old}")
            answer = self.ask(f"/db/key{key}", "PUT", new)
            require(answer[0] == 200, f"key{key} cannot be written: {answer}")

    def cpu_seconds(self, number):
        threads = pathlib.Path(f"/proc/{self.processes[number].pid}/task").glob("*/schedstat")
        return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def timed(what, step):
    begun = time.monotonic()
    result = step()
    print(f"{what}: {time.monotonic() - begun:.1f} s", flush=True)
    return result


def run(cluster):
    everybody = range(cluster.options.nodes)
    timed(f"{len(everybody)} nodes join", lambda: cluster.start(everybody))
    status = cluster.wait_until("voters in all zones", lambda status: status["zones"]["survives_loss"])
    leader = int(status["leader"][1:])
    before, seconds = cluster.cpu_seconds(leader), 2 * status["lease_ms"] / 1000
    time.sleep(seconds)
    print(f"the leader at rest: {(cluster.cpu_seconds(leader) - before) / seconds:.1%} of a core", flush=True)
    cluster.replace_all(None, "first")

    zone = everybody[leader % 3::3]
    timed(f"{len(zone)} nodes are killed", lambda: cluster.kill(zone))
    timed("all partitions are served again",
          lambda: cluster.wait_until("the failover", lambda status: status["partitions"]["unserved"] == 0))
    status = timed("all copies are made again", cluster.wait_until_whole)
    require(not status["zones"]["survives_loss"] and status["zones"]["advice"], "two zones are reported as safe")
    cluster.replace_all("first", "second")

    timed("the zone comes back", lambda: cluster.start(zone))
    cluster.wait_until("voters in all zones", lambda status: status["zones"]["survives_loss"])
    cluster.replace_all("second", "third")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--nodes", type=int, default=21)
    parser.add_argument("--lease", default="1000")
    parser.add_argument("--partitions", default="1024")
    parser.add_argument("--disk", action="store_true")
    with tempfile.TemporaryDirectory() as directory:
        cluster = Cluster(parser.parse_args(), pathlib.Path(directory))
        try:
            run(cluster)
        except SystemExit:
            for number in list(cluster.processes)[:3]:
                print((cluster.directory / f"n{number}.log").read_text()[-2000:], file=sys.stderr)
            raise
        finally:
            cluster.kill(list(cluster.processes))


main()
