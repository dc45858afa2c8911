"""Sorted sets and Lua scripts in a cluster whose old nodes may know neither."""
import contextlib
import itertools

from clients import OutcomeUnknownError, RedisClient, RefusedError
from harness import require, wait_for
from rolling import has_lua

# The stored form of a sorted set in which "anna" has the score 1.5.
LOOKALIKE = b"\xffdht-scores/zset\x04anna\x08" + bytes.fromhex("000000000000f83f 418a2fb1")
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

    def __init__(self, cluster):
        """All nodes must still have the old version."""
        self._cluster = cluster
        self._scores = itertools.count(1)
        wait_for("the old version stores the value",
                 lambda: cluster.nodes[0].request("PUT", "/kv/lookalike", LOOKALIKE).status in (200, 201))

    def check(self):
        for node in self._cluster.nodes:
            value = wait_for(f"{node} has the value that looks like a sorted set",
                             lambda node=node: node.get("/kv/lookalike"))
            require(value == LOOKALIKE, f"{node} reads {value} instead of {LOOKALIKE}")
            if has_lua(node.program):
                self._check_commands(node)

    def _check_commands(self, node):
        score = next(self._scores)
        with contextlib.closing(RedisClient(node)) as client:
            require(answer(client, "ZSCORE", "lookalike", "anna") == b"1.5", "the value is not in the stored form")
            for key in (f"scores-{number}" for number in range(KEYS)):
                answer(client, "ZADD", key, score, "command")
                replies = [answer(client, "ZSCORE", key, "command"), answer(client, "EVAL", SCRIPT, 1, key)]
                require(replies == [b"%d" % score, [b"command", b"%d" % score, b"script", b"%d.5" % score]],
                        f"{node} answers {replies} for {key}, after the score {score} was set")
