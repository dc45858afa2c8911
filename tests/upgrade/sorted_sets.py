"""Sorted sets and Lua scripts through each node of a mixed cluster."""
import contextlib
import itertools

from clients import OutcomeUnknownError, RedisClient, RefusedError
from harness import require, wait_for

# Enough for every member to be the primary of some.
KEYS = 32
SCRIPT = """
redis.call('ZADD', KEYS[1], redis.call('ZSCORE', KEYS[1], 'command') + 0.5, 'script')
return redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES')
"""


def answer(client, *command):
    """Repeats the command until it is answered, so it must be idempotent."""
    def attempt():
        with contextlib.suppress(RefusedError, OutcomeUnknownError):
            return [client.call(*command)]
        return None

    return wait_for(f"{command} is answered", attempt)[0]


class SortedSets:

    def __init__(self, nodes):
        self._nodes = nodes
        self._scores = itertools.count(1)

    def check(self):
        for node in self._nodes:
            self._check_commands(node)

    def _check_commands(self, node):
        score = next(self._scores)
        with contextlib.closing(RedisClient(node)) as client:
            for key in (f"scores-{number}" for number in range(KEYS)):
                answer(client, "ZADD", key, score, "command")
                replies = [answer(client, "ZSCORE", key, "command"), answer(client, "EVAL", SCRIPT, 1, key)]
                require(replies == [b"%d" % score, [b"command", b"%d" % score, b"script", b"%d.5" % score]],
                        f"{node} answers {replies} for {key}, after the score {score} was set")
