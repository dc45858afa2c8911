"""Clients for the transactions of a cluster that begins with protocol version 4.

Until the cluster has version 6, a transaction over several partitions may be refused. It must then change nothing.
"""
import contextlib

from clients import HttpClient, RedisClient, RefusedError, UnexpectedAnswerError


@contextlib.contextmanager
def allowing_refusal(cluster, code):
    was_unraised = cluster.may_be_unraised
    try:
        yield
    except UnexpectedAnswerError as error:
        if was_unraised and code in str(error):
            raise RefusedError from error
        raise


class UnraisedHttpClient(HttpClient):

    def __init__(self, cluster, node):
        super().__init__(node)
        self._cluster = cluster

    def request(self, *arguments, **options):
        with allowing_refusal(self._cluster, '"error":"different_slots"'):
            return super().request(*arguments, **options)


class UnraisedRedisClient(RedisClient):
    """Sends nothing to an unraised node of the old version, because that node runs MSET and EXEC slot by slot."""

    def __init__(self, cluster, node):
        super().__init__(node)
        self._cluster = cluster

    def exchange(self, request, reply_count):
        # This connects first, so that a restart after the check fails the request.
        super().exchange(b"", 0)
        if self._cluster.may_be_unraised and self._cluster.version_of(self._node) == "old":
            raise RefusedError
        return super().exchange(request, reply_count)

    def call(self, *command):
        with allowing_refusal(self._cluster, ": CROSSSLOT "):
            return super().call(*command)

    def increment_all(self, keys):
        with allowing_refusal(self._cluster, ": CROSSSLOT "):
            return super().increment_all(keys)
