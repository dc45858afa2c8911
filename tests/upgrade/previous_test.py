"""Upgrades a cluster of an earlier release node by node under load, fails over while the versions are mixed, and
goes back. Redis clients and the Client of each version use strings, hashes, sets, a database and pub/sub in each mix.
The nodes that know sorted sets and scripts also serve these.

With protocol 3 the old cluster raises its protocol first, and watches run all the time. With protocol 4 it also has a
minimum of two copies. With protocol 2 the upgrade must keep this protocol, and a mixed cluster raises it in the end.
"""
import argparse
import itertools

from clients import OutcomeUnknownError, RefusedError
from harness import require, say
from rolling import COPIES_PROTOCOL, FIRST_PROTOCOL, WATCH_PROTOCOL, old_cluster, set_copies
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
        self._keys = SharedKeys(all_users(clients, cluster.nodes))
        self._sorted_sets = SortedSets(cluster)
        self._subscribers = all_users(clients, cluster.nodes)
        self._channels = (f"channel-{number}" for number in itertools.count())
        self._watchers = None
        self._protocol = FIRST_PROTOCOL

    def raise_copies(self):
        say(set_copies(self._cluster.nodes[0], expected=200))
        self._protocol = COPIES_PROTOCOL
        self._cluster.wait_until_safe()

    def start_watches(self):
        say("raise the protocol with a watch")
        self._protocol = max(self._protocol, WATCH_PROTOCOL)
        # The history of changes is in memory, so a primary that returns with its disk may reset a watch.
        self._watchers = Watchers(self._cluster.nodes, library_users(self._clients, self._cluster.nodes),
                                  may_reset=self._on_disk)

    def check(self):
        self._cluster.wait_for_protocol(self._protocol)
        self._cluster.wait_for_copies(3 if self._protocol == COPIES_PROTOCOL else 2)
        self._keys.wait_for_answers()
        self._sorted_sets.check()
        require(any(self._delivers_messages() for _ in range(PUBLISH_ATTEMPTS)), "pub/sub fails each time")
        if self._watchers:
            self._watchers.wait_for_counts(self._keys.acknowledged_strings())

    def finish(self):
        self._watchers.finish()
        self._keys.finish()
        for user in self._subscribers:
            user.close()

    def _delivers_messages(self):
        self._cluster.wait_until_safe()
        return delivers_messages(self._subscribers, next(self._channels))


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in "old_dhtd", "old_client", "new_dhtd", "new_client":
        parser.add_argument(name)
    parser.add_argument("storage", choices=["memory", "disk"])
    parser.add_argument("protocol", type=int, choices=[FIRST_PROTOCOL, WATCH_PROTOCOL, COPIES_PROTOCOL])
    arguments = parser.parse_args()
    on_disk = arguments.storage == "disk"
    with old_cluster(arguments.old_dhtd, arguments.new_dhtd, on_disk) as cluster, cluster.under_load():
        features = Features(cluster, {"old": arguments.old_client, "new": arguments.new_client}, on_disk)
        if arguments.protocol == COPIES_PROTOCOL:
            features.raise_copies()
        if arguments.protocol >= WATCH_PROTOCOL:
            features.start_watches()
        features.check()
        cluster.upgrade_and_go_back(check_mix=features.check)
        if arguments.protocol == FIRST_PROTOCOL:
            cluster.restart(cluster.nodes[0], "new")
            features.start_watches()
            features.check()
        features.finish()


if __name__ == "__main__":
    main()
