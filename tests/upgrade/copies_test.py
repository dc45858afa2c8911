"""What release 0.3.0 does not know: an early election, and a change of the copies."""
import argparse
import contextlib
import signal
import subprocess
import time

import processes
from harness import PATIENCE, now_s, require, say, wait_for
from rolling import COPIES_PROTOCOL, FIRST_PROTOCOL, LEASE_S, old_cluster, set_copies
from users import LibraryUser

# Longer than the wait for an early election. With the time since the last question it is shorter than a lease.
PAUSE_S = 0.5 * LEASE_S


def pause(node):
    """Returns False if a busy machine has made the pause much longer."""
    begin_s = now_s()
    node.process.send_signal(signal.SIGSTOP)
    time.sleep(PAUSE_S)
    node.process.send_signal(signal.SIGCONT)
    return now_s() - begin_s < 1.1 * PAUSE_S


def check_old_leader(cluster):
    """Upgrades the other two members. Returns the leader."""
    leader = processes.leader_of(cluster.nodes)
    voters = [node for node in cluster.nodes if node is not leader]
    for node in voters:
        cluster.restart(node, "new")
    say(f"SIGSTOP the old leader {leader}")
    if pause(leader):
        require(processes.leader_of(cluster.nodes) is leader, "new voters have replaced an old leader during its lease")
    cluster.wait_until_safe()
    refusal = set_copies(voters[0], expected=409)
    require("Upgrade" in refusal, refusal)
    cluster.wait_for_protocol(FIRST_PROTOCOL)
    return leader


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "old_client", "new_dhtd":
        parser.add_argument(name)
    arguments = parser.parse_args()
    with old_cluster(arguments.old_dhtd, arguments.new_dhtd, on_disk=True) as cluster:
        with cluster.under_load(refused_command="set-copies"):
            cluster.restart(check_old_leader(cluster), "new")
            say(set_copies(cluster.nodes[0], expected=200))
            cluster.wait_for_protocol(COPIES_PROTOCOL)
            cluster.wait_until_safe()
        with contextlib.closing(LibraryUser("old", arguments.old_client, cluster.nodes)) as client:
            client.call("put", "key", "value")
            require(client.call("get", "key") == "value", "the old Client reads another value")
        node = cluster.nodes[0]
        node.stop()
        old = subprocess.run([arguments.old_dhtd, *node.options], capture_output=True, text=True, timeout=PATIENCE,
                             check=False)
        require(old.returncode != 0 and "has format 6" in old.stderr, f"the old release says: {old.stderr}")
        node.start(program=arguments.new_dhtd)
        wait_for("the member is back", lambda: processes.is_healthy(cluster.nodes))


if __name__ == "__main__":
    main()
