"""Polls the status of all nodes, and remembers which clusters have served and which symptoms were named."""
from typing import NamedTuple

import history
from harness import now_s
from harness.workers import Workers

PAUSE_S = 0.5


class Symptom(NamedTuple):
    kind: str
    node: str
    peer: str | None


class Monitor:

    def __init__(self, nodes):
        self._serving = []
        self._last_seen_s = {}
        self._workers = Workers()
        for node in nodes:
            self._workers.repeat(PAUSE_S, self._poll, node)

    def symptoms_since(self, time_s):
        return [symptom for symptom, seen_s in self._last_seen_s.copy().items() if seen_s >= time_s]

    def finish(self):
        """Stops polling, and returns the error messages."""
        self._workers.stop()
        overlaps = history.check_succession(self._serving)
        return self._workers.errors + [f"two clusters have served: {overlap}" for overlap in overlaps]

    def _poll(self, node):
        begin_s = now_s()
        status = node.status()
        if status.get("ready"):
            self._serving.append(history.Operation(begin_s, now_s(), False, status["cluster"]))
        for symptom in status.get("symptoms", []):
            self._last_seen_s[Symptom(symptom["kind"], symptom["node"], symptom.get("peer") or None)] = begin_s
