"""Upgrades a cluster of the last release node by node under load, fails over while the versions are mixed, and goes
back. In each mix, Redis clients and the Client of each version use strings, hashes, sets, a database and pub/sub.
Redis clients also use sorted sets and scripts. line_client has no TLS, so make-cluster is tested without it.

The old cluster has the least protocol version 4 or 6. It has 6 after the first new leader, and keeps its minimum of
copies. Watches and transactions over several partitions run all the time.
"""
import argparse
import itertools

from clients import OutcomeUnknownError, RefusedError
from harness import require, say
from rolling import KEPT_PROTOCOL, MAKE_CLUSTER, OLD_PROTOCOL, old_cluster, require_fixed_minimum
from shared_keys import SharedKeys
from sorted_sets import SortedSets
from users import all_users, library_users
from watchers import Watchers

# A busy machine may end a subscription, but a message that one version cannot read does so each time.
PUBLISH_ATTEMPTS = 3


def delivers_messages(users, channel):
    """Requires that each user gets the message of each user. Returns False if the cluster reports a failure."""
    payloads = [f"{channel}-from-{number}" for number in range(len(users))]
    try:
        for user in users:
            user.subscribe(channel)
        receivers = [user.publish(channel, payload) for user, payload in zip(users, payloads, strict=True)]
        for user in users:
            received = list(itertools.islice(iter(user.next_message, ""), len(payloads)))
            require(sorted(received) == payloads, f"{user} gets the messages {received}")
    except (RefusedError, OutcomeUnknownError) as error:
        say(f"pub/sub has failed: {error!r}")
        return False
    say(f"the publishers count {receivers} receivers")
    return set(receivers) == {len(users)}


class Features:

    def __init__(self, cluster, clients, on_disk):
        self._cluster = cluster
        self._clients = clients
        self._on_disk = on_disk
        self._copies = cluster.nodes[0].status()["replicas"]
        self._minimum = cluster.nodes[0].status()["min_copies"]
        self._keys = SharedKeys(all_users(clients, cluster.nodes))
        self._sorted_sets = SortedSets(cluster.nodes)
        self._subscribers = all_users(clients, cluster.nodes)
        self._channels = (f"channel-{number}" for number in itertools.count())
        self._watchers = None

    def check(self):
        self._cluster.wait_for_copies(self._copies)
        require_fixed_minimum(self._cluster.nodes, self._minimum)
        self._keys.wait_for_answers()
        self._sorted_sets.check()
        require(any(self._delivers_messages() for _ in range(PUBLISH_ATTEMPTS)), "pub/sub fails each time")
        self._check_watches()

    def finish(self):
        self._watchers.finish()
        self._keys.finish()
        for user in self._subscribers:
            user.close()

    def _check_watches(self):
        if not self._watchers:
            # The history of changes is in memory, so a primary that returns with its disk may reset a watch.
            self._watchers = Watchers(self._cluster.nodes, library_users(self._clients, self._cluster.nodes),
                                      may_reset=self._on_disk)
        self._watchers.wait_for_counts(self._keys.acknowledged_strings())

    def _delivers_messages(self):
        self._cluster.wait_until_safe()
        return delivers_messages(self._subscribers, next(self._channels))


def upgrade_and_go_back(cluster, check):
    """Calls `check` after each step. The leader that crashes leaves one node of each version."""
    def check_under(leader_version):
        leader = cluster.check_mix_under(leader_version, check)
        if leader_version == "new" or not cluster.may_be_unraised:
            cluster.wait_for_protocol(OLD_PROTOCOL)
        return leader

    def restart(node, version):
        cluster.restart(node, version)
        check()
        cluster.wait_until_safe()

    cluster.restart(cluster.follower_with("old"), "new")
    cluster.crash(check_under("old"))
    check()
    cluster.restart(cluster.follower_with("old"), "new")
    cluster.crash(check_under("new"))
    check()
    restart(*cluster.nodes_with("old"), "new")

    cluster.restart(cluster.follower_with("new"), "old")
    check_under("new")
    cluster.restart(cluster.follower_with("new"), "old")
    check_under("old")
    restart(*cluster.nodes_with("new"), "old")
    cluster.wait_for_protocol(OLD_PROTOCOL)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "new_dhtd", "old_client", "new_client":
        parser.add_argument(name)
    parser.add_argument("kind", choices=["memory", "disk", MAKE_CLUSTER])
    parser.add_argument("protocol", type=int, choices=[KEPT_PROTOCOL, OLD_PROTOCOL])
    arguments = parser.parse_args()
    clients = {} if arguments.kind == MAKE_CLUSTER else {"old": arguments.old_client, "new": arguments.new_client}
    with (old_cluster(arguments.old_dhtd, arguments.new_dhtd, arguments.kind, arguments.protocol) as cluster,
          cluster.under_load()):
        features = Features(cluster, clients, on_disk=arguments.kind != "memory")
        features.check()
        upgrade_and_go_back(cluster, features.check)
        features.finish()


if __name__ == "__main__":
    main()
