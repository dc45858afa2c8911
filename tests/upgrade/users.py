"""The same requests through Redis' protocol and through a dht::Client. The exceptions are those of clients.py.

A counter is a string, a field of a hash, or a string in another database. Each user belongs to one thread.
"""
import contextlib
import subprocess

from clients import OutcomeUnknownError, RedisClient, RefusedError, UnexpectedAnswerError
from harness import PATIENCE, require, resp

COUNTER_KINDS = ("string", "hash", "database")
DATABASE = 3
DATABASE_PREFIX = f"\xffdht-database-{DATABASE:02}"
FIELD = "count"


class DatabaseClient(RedisClient):
    """Selects the database before each request, because the connection may be new."""

    def exchange(self, request, reply_count):
        selected, *replies = super().exchange(resp.encode("SELECT", DATABASE) + request, reply_count + 1)
        if selected != "OK":
            raise UnexpectedAnswerError(f"SELECT: {selected}")
        return replies


class RedisUser:

    def __init__(self, node):
        self._node = node
        self._client = RedisClient(node)
        self._strings = {"string": self._client, "database": DatabaseClient(node)}
        self._subscriber = None

    def __repr__(self):
        return f"the Redis client of {self._node}"

    def close(self):
        for client in self._strings.values():
            client.close()
        if self._subscriber:
            self._subscriber.close()

    def increment(self, kind, key):
        return self._client.call("HINCRBY", key, FIELD, 1) if kind == "hash" else self._strings[kind].increment(key)

    def count(self, kind, key):
        return int((self._client.call("HGET", key, FIELD) if kind == "hash" else self._strings[kind].get(key)) or 0)

    def add_member(self, key, member):
        return self._client.call("SADD", key, member)

    def members(self, key):
        return {member.decode() for member in self._client.call("SMEMBERS", key)}

    def publish(self, channel, payload):
        return self._client.call("PUBLISH", channel, payload)

    def subscribe(self, channel):
        """Begins with new connections, because the node may have restarted."""
        self.close()
        self._subscriber = RedisClient(self._node)
        self._subscriber.call("SUBSCRIBE", channel)

    def next_message(self):
        """Empty if no message comes. Raises RefusedError if the subscription has ended."""
        try:
            (_, _, payload), = self._subscriber.exchange(b"", 1)
        except OutcomeUnknownError as error:
            if isinstance(error.__cause__, TimeoutError):
                return ""
            raise RefusedError("the subscription has ended") from error
        return payload.decode()


class LibraryUser:
    """A process of line_client.cc, which ends with its input."""

    def __init__(self, version, program, nodes):
        self._version = version
        servers = ",".join(f"{node.host}:{node.port}" for node in nodes)
        self._process = subprocess.Popen([program, servers], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                         encoding="latin-1", bufsize=1)

    def __repr__(self):
        return f"the {self._version} Client"

    def close(self):
        with contextlib.suppress(BrokenPipeError):
            self._process.stdin.close()
        code = self._process.wait(PATIENCE)
        require(code == 0, f"{self} ended with exit code {code}")

    def call(self, *words):
        print(*words, file=self._process.stdin)
        outcome, _, result = self._process.stdout.readline().rstrip("\n").partition(" ")
        if outcome != "ok":
            error_type = {"refused": RefusedError, "unknown": OutcomeUnknownError}.get(outcome, UnexpectedAnswerError)
            raise error_type(f"{self}, {words}: {result or 'the process has ended'}")
        return result

    def increment(self, kind, key):
        return int(self._call_on_counter("increment", kind, key))

    def count(self, kind, key):
        return int(self._call_on_counter("get", kind, key) or 0)

    def add_member(self, key, member):
        return int(self.call("add_member", key, member))

    def members(self, key):
        return set(self.call("members", key).split())

    def publish(self, channel, payload):
        return int(self.call("publish", channel, payload))

    def subscribe(self, channel):
        self.call("subscribe", channel)

    def next_message(self):
        """As in RedisUser."""
        return self.call("next_message")

    def _call_on_counter(self, command, kind, key):
        if kind == "hash":
            return self.call(f"{command}_field", key, FIELD)
        return self.call(command, DATABASE_PREFIX + key if kind == "database" else key)


def library_users(programs, nodes):
    return [LibraryUser(version, program, nodes) for version, program in programs.items()]


def all_users(programs, nodes):
    """A Redis client of each node, and the Client of each version."""
    return [*map(RedisUser, nodes), *library_users(programs, nodes)]
