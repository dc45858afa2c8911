"""Measures how long writes wait when the leader gets SIGKILL. Needs an idle machine, and is not part of CI.

    PYTHONPATH=tests python3 -B tests/chaos/leader_kills.py build/release/apps/dhtd/dhtd [--disk]
"""
import argparse
import contextlib
import json
import statistics
import time

import processes
from clients import HttpClient, OutcomeUnknownError, RefusedError
from harness import now_s, say, wait_for
from harness.workers import Workers

LEASE_MS = 1000
PARTITIONS = 1024
WRITE_PAUSE_S = 0.005
OBSERVED_S = 4
ROLES = "primary", "backup", "no holder"


class GapMeter:
    """Writes one key again and again, and notes the longest time between two successes."""

    def __init__(self, node, key):
        self.longest_s = 0
        self._client = HttpClient(node)
        self._key = key
        self._success_s = now_s()

    def write(self):
        with contextlib.suppress(RefusedError, OutcomeUnknownError):
            self._client.put(self._key, "v")
            self.longest_s = max(self.longest_s, now_s() - self._success_s)
            self._success_s = now_s()

    def finish(self):
        self._client.close()
        return max(self.longest_s, now_s() - self._success_s)


def find_keys(leader, asked):
    """Returns a key for each role that the leader can have."""
    keys = {}
    number = 0
    while len(keys) < len(ROLES):
        number += 1
        where = json.loads(asked.get(f"/dht/where?key=key-{number}"))
        role = ROLES[0 if where["primary"] == leader.name else 1 if leader.name in where["backups"] else 2]
        keys.setdefault(role, f"key-{number}")
    return keys


def kill_leader(nodes):
    """Returns the longest wait for each role."""
    leader = processes.leader_of(nodes)
    asked = next(node for node in nodes if node is not leader)
    meters = {role: GapMeter(asked, key) for role, key in find_keys(leader, asked).items()}
    workers = Workers()
    for meter in meters.values():
        workers.repeat(WRITE_PAUSE_S, meter.write)
    time.sleep(0.5)
    leader.kill()
    time.sleep(OBSERVED_S)
    workers.stop()
    waits_s = {role: meter.finish() for role, meter in meters.items()}
    leader.start()
    return waits_s


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dhtd")
    parser.add_argument("--disk", action="store_true")
    parser.add_argument("--kills", type=int, default=20)
    parser.add_argument("--interval", type=float, default=60, metavar="SECONDS")
    options = parser.parse_args()
    rounds = []
    with processes.running(options.dhtd, LEASE_MS, PARTITIONS, options.disk) as nodes:
        for node in nodes:
            node.options.append("--replicas=2")  # with three copies the leader would hold every key
            node.start()
        for _ in range(options.kills):
            time.sleep(options.interval - OBSERVED_S)
            wait_for("the cluster is healthy", lambda: processes.is_healthy(nodes))
            rounds.append(kill_leader(nodes))
            say(", ".join(f"{role} {rounds[-1][role] * 1000:.0f} ms" for role in ROLES))
    for role in ROLES:
        waits_ms = [waits_s[role] * 1000 for waits_s in rounds]
        say(f"the leader is {role}: median {statistics.median(waits_ms):.0f} ms, worst {max(waits_ms):.0f} ms")


if __name__ == "__main__":
    main()
