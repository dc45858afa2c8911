"""Watches of counters. Each change adds one, so a lost change shows as a gap in the values."""
import contextlib
import json
import time

from clients import TIMEOUT_S, RefusedError, UnexpectedAnswerError
from harness import PATIENCE, require, wait_for
from harness.workers import Workers
from rolling import require_none
from shared_keys import STRING_PREFIX


class WatchedCounters:
    """What the events of one watch have said."""

    def __init__(self, name, may_reset, may_repeat):
        self.name = name
        self._may_reset = may_reset
        self._may_repeat = may_repeat
        self._counts = {}
        self._is_synced = False

    def apply(self, event, key=None, value=None):
        if event == "put":
            self._put(key, int(value))
        elif event == "synced":
            self._is_synced = True
        elif event == "reset" and self._may_reset:
            self.forget()
        elif event != "progress":
            raise UnexpectedAnswerError(f"{self.name} gets the event {event}")

    def forget(self):
        self._counts, self._is_synced = {}, False

    def has_reached(self, counts):
        return self._is_synced and all(self._counts.get(key, 0) >= count for key, count in counts.items())

    def _put(self, key, count):
        last = self._counts.get(key, 0)
        is_listed = not self._is_synced and count > last
        if not (count == last + 1 or is_listed or (self._may_repeat and count <= last)):
            raise UnexpectedAnswerError(f"{self.name} gets {count} after {last} for {key}")
        self._counts[key] = max(count, last)


class Watchers:
    """A watch of each Client runs all the time. A watch over HTTP resumes at each node with the token of another."""

    def __init__(self, nodes, library_users, may_reset):
        self._nodes = nodes
        self._running = {user: WatchedCounters(f"the watch of {user}", may_reset, may_repeat=False)
                         for user in library_users}
        self._resumed = WatchedCounters("the watch over HTTP", may_reset, may_repeat=True)
        self._token = None
        self._workers = Workers()
        for user in library_users:
            self._workers.repeat(0.001, self._take_event, user)

    def wait_for_counts(self, counts):
        require(any(counts.values()), "no watched key was written")
        for watched in self._running.values():
            wait_for(f"{watched.name} reaches {counts}",
                     lambda watched=watched: require_none(self._workers.errors) or watched.has_reached(counts))
        for node in self._nodes:
            wait_for(f"{node} resumes a watch", lambda node=node: self._resume(node, counts))

    def finish(self):
        self._workers.stop()
        require_none(self._workers.errors)
        for user in self._running:
            user.close()

    def _take_event(self, user):
        with contextlib.suppress(RefusedError):
            self._running[user].apply(*user.call("next_event", STRING_PREFIX).split())

    def _resume(self, node, counts):
        """Reads until the watch has a new token and has reached `counts`. Returns False if the node asks to retry."""
        if not self._token:
            self._resumed.forget()
        path = f"/watch?prefix={STRING_PREFIX}&values" + (f"&from={self._token}" if self._token else "")
        give_up_s = time.monotonic() + PATIENCE
        with node.http(timeout=3 * TIMEOUT_S).open(path) as response:
            if response.status != 200:
                require(response.status == 503, f"a watch at {node} gets {response.status}: {response.read()}")
                return False
            has_new_token = False
            for event in map(json.loads, response):
                if event["event"] == "error":
                    require(event["error"] in ("not_applied", "stopped"), f"a watch at {node} ends with {event}")
                    break
                self._resumed.apply(event["event"], event.get("key"), event.get("value"))
                if "key" not in event:
                    self._token = event.get("token")
                    has_new_token = bool(self._token)
                if has_new_token and self._resumed.has_reached(counts):
                    return True
                require(time.monotonic() < give_up_s, f"a watch at {node} does not reach {counts}")
        return False
