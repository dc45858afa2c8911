"""Clients that use registers, counters, locks and transactions through every node, and record the answers."""
import collections
import contextlib
import functools
import itertools
import random
import threading
import time

import history
from clients import HttpClient, OutcomeUnknownError, RedisClient, RefusedError, UnexpectedAnswerError
from harness import now_s, say, wait_for
from harness.workers import Workers
from history import UNKNOWN, Operation

# Entries are registers that are written once, so no later write hides a loss. They cover most pairs of members.
FIRST_ENTRIES = 100
REGISTERS = 12
COUNTERS = 12
LOCKS = 4
# A transaction changes all keys of one group alike. Each kind has few groups, so that transactions conflict.
GROUPS = 3
KEYS_IN_GROUP = 3
LOCK_TTL_S = 3
LAST_READ_PATIENCE_S = 30
# More than one packet.
LARGE_VALUE_BYTES = 4000
CHECKS = {"entry": history.check_register, "register": history.check_register, "counter": history.check_counter,
          "lock": history.check_growth}
GROUP_CHECKS = {"register-group": functools.partial(history.check_group, history.check_register),
                "counter-group": functools.partial(history.check_group, history.check_counter)}
ALL_CHECKS = CHECKS | GROUP_CHECKS


class Key(collections.namedtuple("Key", "kind generation number")):

    def __str__(self):
        return f"{self.kind}-{self.generation}-{self.number}"

    def members(self):
        """The keys of a group. They have no hash tag, so they are normally in different partitions."""
        return [f"{self}-{index}" for index in range(KEYS_IN_GROUP)]

    def parse(self, text):
        return int(text or 0) if self.kind in ("counter", "counter-group") else text and text.rstrip()


class Workload:

    def __init__(self, nodes, seed, pause_s, group_clients=(HttpClient, RedisClient), groups=GROUPS):
        """`group_clients` has functions that make a node's clients for transactions."""
        self._nodes = nodes
        self._group_clients = group_clients
        self._groups = groups
        self._seed = seed
        self._pause_s = pause_s
        self._workers = Workers()
        self._numbers = itertools.count()
        # For each past generation of keys: when the cluster may have lost them.
        self._loss_times_s = []
        self._mutex = threading.Lock()  # guards the members below
        self._histories = collections.defaultdict(list)
        self._outcomes = collections.defaultdict(collections.Counter)
        self._errors = []

    def start(self):
        self._write_first_entries()
        # Each node has its own clients, so a node that hangs does not stop the others' load.
        for node in self._nodes:
            for client, steps in (HttpClient(node), [self._use_lock]), (RedisClient(node), []):
                rng = random.Random(f"{self._seed} {node} {type(client).__name__}")
                steps += [self._add_entry, *[self._use_register, self._use_counter] * 3]
                self._workers.repeat(self._pause_s, self._step, steps, client, rng)
            # Transactions wait for more nodes than other requests, and must not slow these down.
            for client in (make_client(node) for make_client in self._group_clients):
                rng = random.Random(f"{self._seed} {node} {type(client).__name__} groups")
                self._workers.repeat(self._pause_s, self._use_group, client, rng)

    def accept_loss(self, time_s):
        """Goes on with new keys. The answers for the present keys count only until `time_s`."""
        self._loss_times_s.append(time_s)
        self._write_first_entries()

    def finish(self):
        """Stops the clients, uses all keys once more, and returns the error messages."""
        self._workers.stop()
        errors = self._check_service() + self._workers.errors + self._errors
        for key, operations in self._histories.items():
            if key.generation < len(self._loss_times_s):
                operations = history.until(operations, self._loss_times_s[key.generation])
            errors += [f"wrong answer for {key}: {error}" for error in ALL_CHECKS[key.kind](operations)[:1]]
        for what, outcomes in self._outcomes.items():
            say(f"{what}: " + ", ".join(f"{count} {outcome}" for outcome, count in sorted(outcomes.items())))
        return errors + [f"no {kind} was written" for kind in ALL_CHECKS if not self._was_written(kind)]

    def _check_service(self):
        clients = itertools.cycle([RedisClient(node) for node in self._nodes])
        for key in [key for key in self._histories if key.kind != "lock" and key.generation == len(self._loss_times_s)]:
            give_up_s = now_s() + LAST_READ_PATIENCE_S
            while not self._is_served(next(clients), key):
                if now_s() > give_up_s:
                    return [f"{key} is not served in the end"]
                time.sleep(self._pause_s)
        return []

    def _is_served(self, client, key):
        """A group must also take a transaction, which an unresolved intent would block."""
        if key.kind not in GROUP_CHECKS:
            return self._read(client, key)
        return self._read_group(client, key, key.members()) and self._write_group(client, key, key.members(), 0)

    def _was_written(self, kind):
        return any(operation.is_write and operation.end_s != UNKNOWN
                   for key, operations in self._histories.items() if key.kind == kind for operation in operations)

    def _write_first_entries(self):
        with contextlib.closing(RedisClient(self._nodes[0])) as client:
            for _ in range(FIRST_ENTRIES):
                wait_for("a first entry is written", lambda: self._add_entry(client, None))

    def _key(self, kind, number):
        return Key(kind, len(self._loss_times_s), number)

    @staticmethod
    def _step(steps, client, rng):
        rng.choice(steps)(client, rng)

    def _add_entry(self, client, _):
        return self._write(client, self._key("entry", next(self._numbers)), 0)

    def _use_register(self, client, rng):
        key = self._key("register", rng.randrange(REGISTERS))
        if rng.random() < 0.6:
            self._read(client, key)
        else:
            self._write(client, key, rng.choice([0, 0, LARGE_VALUE_BYTES]))

    def _use_counter(self, client, rng):
        key = self._key("counter", rng.randrange(COUNTERS))
        if rng.random() < 0.3:
            self._read(client, key)
        else:
            self._record(key, True, lambda: client.increment(key))

    def _use_lock(self, client, rng):
        key = self._key("lock", rng.randrange(LOCKS))

        def acquire_and_release():
            status, token, _ = client.request("PUT", f"/kv/{key}?ttl={LOCK_TTL_S}", "held", {"If-None-Match": "*"},
                                              expected=(201, 412))
            if status == 412:
                raise RefusedError
            with contextlib.suppress(RefusedError, OutcomeUnknownError):
                client.request("DELETE", f"/kv/{key}", headers={"If-Match": f'"{token}"'}, expected=(204, 404, 412))
            return token

        self._record(key, True, acquire_and_release)

    def _use_group(self, client, rng):
        key = self._key(rng.choice(list(GROUP_CHECKS)), rng.randrange(self._groups))
        # The first key's partition is the transaction's home. Random orders exercise wound-wait.
        members = rng.sample(key.members(), KEYS_IN_GROUP)
        drawn = rng.random()
        if drawn < 0.25:
            self._read_group(client, key, members)
        elif drawn < 0.5:
            self._record(key, False, lambda: {key.parse(client.get(members[0]))})
        else:
            self._write_group(client, key, members, rng.choice([0, 0, LARGE_VALUE_BYTES]))

    def _read_group(self, client, key, members):
        return self._record(key, False, lambda: set(map(key.parse, client.get_all(members))))

    def _write_group(self, client, key, members, size_bytes):
        if key.kind == "counter-group":
            return self._record(key, True, lambda: set(map(int, client.increment_all(members))), set())
        value = f"value-{next(self._numbers)}"

        def write():
            client.put_all(members, value.ljust(size_bytes))
            return {value}

        return self._record(key, True, write, {value})

    def _read(self, client, key):
        return self._record(key, False, lambda: key.parse(client.get(key)))

    def _write(self, client, key, size_bytes):
        value = f"value-{next(self._numbers)}"

        def write():
            client.put(key, value.ljust(size_bytes))
            return value

        return self._record(key, True, write, value)

    def _record(self, key, is_write, request, value=None):
        """Returns True if `request` is answered. Its result is the operation's value; without an answer `value` is."""
        begin_s, end_s, outcome = now_s(), UNKNOWN, "unknown"
        try:
            value = request()
            end_s, outcome = now_s(), "answered"
        except RefusedError:
            outcome = "refused"
        except OutcomeUnknownError:
            pass
        except UnexpectedAnswerError as error:
            with self._mutex:
                self._errors.append(f"unexpected answer at {now_s():.3f} s: {error}")
        with self._mutex:
            self._outcomes["requests"][outcome] += 1
            if is_write and key.kind in GROUP_CHECKS:
                self._outcomes["transactions that write"][outcome] += 1
            if outcome == "answered" or (outcome == "unknown" and is_write):
                self._histories[key].append(Operation(begin_s, end_s, is_write, value))
        return outcome == "answered"
