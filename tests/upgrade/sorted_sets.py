"""Sorted sets and Lua scripts through each node of a mixed cluster."""
import contextlib
import itertools

from clients import RedisClient
from harness import require
from rolling import reply_to

# Enough for every member to be the primary of some.
KEYS = 32
SCRIPT = """
redis.call('ZADD', KEYS[1], redis.call('ZSCORE', KEYS[1], 'command') + 0.5, 'script')
return redis.call('ZRANGE', KEYS[1], 0, -1, 'WITHSCORES')
"""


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
                reply_to(client, "ZADD", key, score, "command")
                replies = [reply_to(client, "ZSCORE", key, "command"), reply_to(client, "EVAL", SCRIPT, 1, key)]
                require(replies == [b"%d" % score, [b"command", b"%d" % score, b"script", b"%d.5" % score]],
                        f"{node} answers {replies} for {key}, after the score {score} was set")
