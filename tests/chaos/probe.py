"""Measures whether, and since when, each node serves all keys."""
import contextlib
import dataclasses
import json
import math
import threading

from clients import HttpClient, OutcomeUnknownError, RefusedError, UnexpectedAnswerError
from harness import now_s
from harness.workers import Workers

# With this many keys, a given pair of nodes holds the two copies of some key with a probability over 99 %.
KEYS_PER_PAIR = 6
ROUNDS_PER_LEASE = 4
# Longer than a lease, for which a cluster may go on serving after a fault, and than the period of a flapping member.
STEADY_ROUNDS = 3 * ROUNDS_PER_LEASE


@dataclasses.dataclass
class Round:
    """One write of all keys through one node."""
    begin_s: float
    end_s: float = math.inf
    has_succeeded: bool = False


def is_steady(rounds):
    """True if the latest rounds have all succeeded. Those after the last answered one do not count yet."""
    rounds = list(rounds)
    while rounds and rounds[-1].end_s == math.inf:
        rounds.pop()
    latest = rounds[-STEADY_ROUNDS:]
    return len(latest) == STEADY_ROUNDS and all(round_.has_succeeded for round_ in latest)


def longest_wait_s(rounds):
    """The longest time from the begin of a round to the first success of that round or a later one."""
    longest_s, success_s = 0, math.inf
    for round_ in reversed(rounds):
        if round_.has_succeeded:
            success_s = min(success_s, round_.end_s)
        if success_s != math.inf:
            longest_s = max(longest_s, success_s - round_.begin_s)
    return longest_s


class Probe:
    """Begins rounds at a fixed rate, also while earlier ones hang. `rounds` has a list for each node."""

    def __init__(self, nodes, cluster_size, lease_s):
        self._key_count = KEYS_PER_PAIR * math.comb(cluster_size, 2)
        self._batch = "".join(json.dumps({"op": "put", "key": f"probe-{number}", "value": "x"}) + "\n"
                              for number in range(self._key_count))
        self.rounds = {node: [] for node in nodes}
        self._workers = Workers()
        self._workers.repeat(lease_s / ROUNDS_PER_LEASE, self._begin_rounds)
        self._begin_rounds()

    def close(self):
        self._workers.stop()

    def _begin_rounds(self):
        for node, rounds in self.rounds.items():
            rounds.append(round_ := Round(now_s()))
            threading.Thread(target=self._write, args=(node, round_), daemon=True).start()

    def _write(self, node, round_):
        with (contextlib.closing(HttpClient(node)) as client,
              contextlib.suppress(RefusedError, OutcomeUnknownError, UnexpectedAnswerError)):
            lines = client.request("POST", "/batch", self._batch)[2].splitlines()
            written = sum(json.loads(line).get("status") in (200, 201) for line in lines)
            round_.has_succeeded = written == self._key_count
        round_.end_s = now_s()
