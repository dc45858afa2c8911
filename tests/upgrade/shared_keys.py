"""All users change the same strings, hashes, sets and database at the same time, and check the answers."""
import collections
import contextlib
import itertools
import math
import threading

import history
from clients import OutcomeUnknownError, RefusedError, UnexpectedAnswerError
from harness import now_s, wait_for
from harness.workers import Workers
from history import UNKNOWN, Operation
from rolling import require_none
from users import COUNTER_KINDS, LibraryUser

# Both databases have these keys, so a request for the wrong database gives a wrong count.
STRING_PREFIX = "shared-"
# Enough for every member to be the primary of some.
KEYS = 16
MEMBERS_PER_SET = 16
PAUSE_S = 0.2


class SharedKeys:

    def __init__(self, users):
        self._users = users
        self._workers = Workers()
        self._numbers = itertools.count()
        # For each user: the begin of the last round in which all requests were answered.
        self._answered_s = dict.fromkeys(users, -math.inf)
        self._mutex = threading.Lock()  # guards the members below
        self._histories = collections.defaultdict(list)
        self._sent_members = collections.defaultdict(set)
        self._added_members = collections.defaultdict(set)
        for user in users:
            self._workers.repeat(PAUSE_S, self._run_round, user)

    def wait_for_answers(self):
        """Waits until each user has got an answer to each kind of request."""
        begin_s = now_s()
        for user in self._users:
            wait_for(f"{user} gets answers",
                     lambda user=user: require_none(self._workers.errors) or self._answered_s[user] > begin_s)

    def acknowledged_strings(self):
        """The highest count that a user has seen, for each string of database 0."""
        with self._mutex:
            return {key: max(operation.value or 0 for operation in operations)
                    for (kind, key), operations in self._histories.items() if kind == "string"}

    def finish(self):
        """Stops the users, reads all keys once more, and checks the histories."""
        self._workers.stop()
        require_none(self._workers.errors)
        users = itertools.cycle(self._users)
        for kind, key in list(self._histories):
            self._retry(self._read_counter, next(users), kind, key)
        for key in list(self._sent_members):
            self._retry(self._read_set, next(users), key)
        for user in self._users:
            user.close()
        require_none([f"wrong answer for the {kind} {key}: {error}"
                      for (kind, key), operations in self._histories.items()
                      for error in history.check_counter(operations)[:1]])

    @staticmethod
    def _retry(read, *arguments):
        def is_answered():
            with contextlib.suppress(RefusedError, OutcomeUnknownError):
                read(*arguments)
                return True
            return False

        wait_for(f"the last read is answered: {arguments}", is_answered)

    def _run_round(self, user):
        begin_s = now_s()
        number = next(self._numbers)
        with contextlib.suppress(RefusedError, OutcomeUnknownError):
            for kind in COUNTER_KINDS:
                prefix = "hash-" if kind == "hash" else STRING_PREFIX
                self._increment(user, kind, f"{prefix}{number % KEYS}")
                self._read_counter(user, kind, f"{prefix}{(number - 1) % KEYS}")
            key = f"set-{number // MEMBERS_PER_SET}"
            self._add_member(user, key, str(number))
            self._read_set(user, key)
            if isinstance(user, LibraryUser):
                self._put_and_list(user, f"{{listed-{number}}}", number)
            self._answered_s[user] = begin_s

    def _record(self, kind, key, operation):
        with self._mutex:
            self._histories[kind, key].append(operation)

    def _increment(self, user, kind, key):
        begin_s = now_s()
        try:
            count = user.increment(kind, key)
        except OutcomeUnknownError:
            self._record(kind, key, Operation(begin_s, UNKNOWN, True, None))
            raise
        self._record(kind, key, Operation(begin_s, now_s(), True, count))

    def _read_counter(self, user, kind, key):
        begin_s = now_s()
        count = user.count(kind, key)
        self._record(kind, key, Operation(begin_s, now_s(), False, count))

    def _add_member(self, user, key, member):
        with self._mutex:
            self._sent_members[key].add(member)
        if user.add_member(key, member) != 1:
            raise UnexpectedAnswerError(f"{user} finds the new member {member} in {key}")
        with self._mutex:
            self._added_members[key].add(member)

    def _read_set(self, user, key):
        with self._mutex:
            added = set(self._added_members[key])
        members = user.members(key)
        with self._mutex:
            if not added <= members <= self._sent_members[key]:
                raise UnexpectedAnswerError(f"{user} reads {members} from {key}, after {added} were added")

    @staticmethod
    def _put_and_list(user, key, value):
        user.call("put", key, value)
        if (listed := user.call("list", key).split()) != [f"{key}={value}"]:
            raise UnexpectedAnswerError(f"{user} lists {listed} for {key}")
