"""Work in the background of a test."""
import contextlib
import statistics
import threading
import time

from harness.workers import repeating


class GoodClient:
    """Writes small values over HTTP and reads them as a Redis client, on two kept connections."""

    def __init__(self, node, **client_options):
        self._prefix = f"good/{node.name}"
        self._http = node.http(**client_options)
        self._redis = node.redis(**client_options)
        self._lock = threading.Lock()
        self._durations = []

    @contextlib.contextmanager
    def running(self):
        """The block fails if one request has failed."""
        with self._http, self._redis:
            self.write_and_read()
            with repeating(self.write_and_read):
                yield self

    def write_and_read(self):
        with self._lock:
            number = len(self._durations)
            key, value = f"{self._prefix}/{number % 100}", b"%d" % number
            began = time.monotonic()
            answer = self._http.request("PUT", f"/db/{key}", value)
            assert answer.status == 200, answer
            reply = self._redis.call("GET", key)
            assert reply == value, reply
            self._durations.append(time.monotonic() - began)

    def use_token(self, token):
        with self._lock:
            self._http.token = token
            self._redis.authenticate(token)

    def summary(self):
        return (f"{len(self._durations)} times PUT and GET, median {statistics.median(self._durations) * 1000:.1f} ms, "
                f"longest {max(self._durations) * 1000:.0f} ms")
