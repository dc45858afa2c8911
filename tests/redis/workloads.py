"""What the clients do again and again, and which results are right.

A workload visits its keys in turn. A visit checks the result of the previous visit before it changes the key.
So KEYS steps find every lost write. `client.read` and `client.write` return None after an excused error.
"""
import collections
import threading

from harness import require

KEYS = 16
ABSENT = "-"


class Values:
    """Requests: `set KEY VALUE`; `get KEY`, with the value or ABSENT as its result."""

    def __init__(self, client):
        self.client = client
        self._possible = collections.defaultdict(lambda: {ABSENT})

    def step(self, number):
        key = f"{self.client.name}-value-{number % KEYS}"
        self.verify([key], self.client.read("get", key))
        self.remember([key], f"v{number}", self.client.write("set", key, f"v{number}"))

    def verify(self, keys, result):
        if result is None:
            return
        for key, value in zip(keys, result.split(), strict=True):
            require(value in self._possible[key], f"{key} is {value}, but must be one of {self._possible[key]}")

    def remember(self, keys, value, result):
        for key in keys:
            if result is not None:
                self._possible[key].clear()
            self._possible[key].add(value)


class Batches(Values):
    """Requests: `set_many VALUE KEY...`; `get_many KEY...`. The keys are in different slots."""

    def step(self, number):
        keys = [f"{self.client.name}-batch-{number % KEYS}-{part}" for part in range(5)]
        self.verify(keys, self.client.read("get_many", *keys))
        self.remember(keys, f"v{number}", self.client.write("set_many", f"v{number}", *keys))


class Counters:
    """Request: `incr KEY`, with the new count as its result."""

    def __init__(self, client):
        self.client = client
        self._counts = collections.Counter()
        self._unknown = collections.Counter()

    def step(self, number):
        key = f"{self.client.name}-counter-{number % KEYS}"
        result = self.client.write("incr", key)
        if result is None:
            self._unknown[key] += 1
            return
        least = self._counts[key] + 1
        most = least + self._unknown[key]
        count = self._counts[key] = int(result)
        require(least <= count <= most or (count == most + 1 and self.client.excuse_repetition()),
                f"{key} is {count}, but must be {least} to {most}")
        self._unknown[key] = max(0, most - count)


class Locks:
    """Requests: `lock KEY`, which does not wait, and `unlock KEY`. The result is 1 for success and else 0.

    All clients of one PREFIX compete for the same locks, and hold a lock until their next visit. No lock ends during
    the test.
    """

    PREFIX = "lock"
    _holders = {}
    _mutex = threading.Lock()

    def __init__(self, client):
        self.client = client
        results = [client.write(request, f"{client.name}-lock") for request in ("lock", "lock", "unlock", "lock")]
        require(results == ["1", "0", "1", "1"], f"lock, lock, unlock, lock gave {results}")

    def step(self, number):
        key = f"{self.PREFIX}-{number % KEYS}"
        if self._holders.get(key) == self.client.name:
            del self._holders[key]
            require(self.client.write("unlock", key) != "0" or self.client.excuse_repetition(), f"{key} was lost")
        elif self.client.write("lock", key) == "1":
            with self._mutex:
                holder = self._holders.setdefault(key, self.client.name)
            require(holder == self.client.name, f"{key} was granted, but {holder} holds it")


class SymfonyLocks(Locks):
    """These locks are sorted sets, so they cannot share a key with a lock that is a string."""

    PREFIX = "symfony"


class Semaphores(Locks):
    """Semaphores with one permit. The library puts a prefix before the key, so they exclude no other lock."""

    PREFIX = "semaphore"


class OwnNode:
    """Request: `node`, with the answers to SENTINEL MYID and CLIENT ID on the connection that carries the data."""

    def __init__(self, client):
        self.client = client

    def step(self, _):
        self.client.connection = self.client.read("node")


class Messages:
    """Requests: `send TEXT`; `receive TEXT`, which waits for this message at a subscriber on the other node. Its result
    is all messages since the last `receive`. Both nodes stay, so even a message with an unknown outcome arrives.
    """

    def __init__(self, client):
        self.client = client

    def step(self, number):
        self.client.write("send", f"m{number}")
        received = self.client.read("receive", f"m{number}")
        require(received == f"m{number}", f"received {received} instead of m{number}")


class Benchmark:
    """Request: `run TEST`, a short run of a test of redis-benchmark."""

    TESTS = ("set", "get", "incr", "mset")

    def __init__(self, client):
        self.client = client

    def step(self, number):
        test = self.TESTS[number % len(self.TESTS)]
        request = self.client.read if test == "get" else self.client.write
        request("run", test)
