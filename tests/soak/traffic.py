"""The load: writers that check their entries on kept connections, and visits on new connections."""
import collections
import itertools
import json
import random
import socket
import time

from connections import UNAVAILABLE, HttpConnection, RedisConnection
from credentials import PREFIX
from harness import HOST, PATIENCE, require, resp, wait_for

KEYS_OF_WRITER = 1000
LARGE_KEYS_OF_WRITER = 4
LARGE_VALUE = b"v" * 200_000
LARGE_KEY = f"{PREFIX}large"


class Writer:
    """The only writer of its keys. It reads a key before each write, so that the write cannot hide a loss."""

    def __init__(self, connection_type, node):
        self._connection = connection_type(node)
        self._keys = [f"{PREFIX}{node.name}/{connection_type.__name__}/{number}" for number in range(KEYS_OF_WRITER)]
        self._serials = itertools.count()
        self._acknowledged = {}
        # A write with an unknown outcome may take effect at any later time.
        self._uncertain = collections.defaultdict(set)
        self.requests = 0
        self.unavailable = 0

    def step(self):
        self._write(self._verify(random.sample(self._keys, random.choice((1, 1, 4, 32)))))

    def fill(self):
        for keys in self._batches():
            self._write(keys)

    def verify_all(self):
        for keys in self._batches():
            wait_for("all keys are served", lambda: self._verify(keys) == keys, pause=0.5)

    def _batches(self):
        return (self._keys[start:start + 50] for start in range(0, len(self._keys), 50))

    def _verify(self, keys):
        """Returns the keys that the node has served."""
        values = self._count(self._connection.get_all(keys))
        served = {key: value for key, value in zip(keys, values) if value is not UNAVAILABLE}
        for key, value in served.items():
            expected = self._acknowledged.get(key)
            if value != expected and value not in self._uncertain[key]:
                require(False, f"an acknowledged write is lost: {key} is {value!r:.40} instead of {expected!r:.40}")
        return list(served)

    def _write(self, keys):
        entries = {key: self._next_value(key) for key in keys}
        for (key, value), result in zip(entries.items(), self._count(self._connection.put_all(entries))):
            if result is UNAVAILABLE:
                self._uncertain[key].add(value)
            else:
                self._acknowledged[key] = value

    def _next_value(self, key):
        filler = LARGE_VALUE if key in self._keys[:LARGE_KEYS_OF_WRITER] else b"v" * random.randrange(500)
        return b"%d:%b" % (next(self._serials), filler)

    def _count(self, results):
        self.requests += len(results)
        self.unavailable += results.count(UNAVAILABLE)
        return results


def scratch_key():
    """One of the keys whose values nobody checks."""
    return f"{PREFIX}scratch/{random.randrange(1000)}"


def use_http(node):
    with HttpConnection(node) as connection:
        connection.request("PUT", f"/kv/{scratch_key()}?ttl=3", b"brief", expected=(200, 201))
        lines = [{"op": "put", "key": scratch_key(), "value": "brief", "ttl": 5},
                 {"op": "add", "key": f"{PREFIX}counter", "add": 1}, {"op": "delete", "key": scratch_key()}]
        connection.request("POST", "/batch", "\n".join(map(json.dumps, lines)).encode())


def use_redis(node):
    key = scratch_key()
    with RedisConnection(node) as connection:
        connection.pipeline([("MULTI",), ("SET", key, "brief", "EX", 3), ("TTL", key), ("EXEC",),
                             ("MGET", key, scratch_key()), ("SCAN", 0), ("INFO",)])


def scrape_metrics(node):
    with HttpConnection(node, "monitor") as connection:
        connection.request("GET", "/metrics")


def wait_for_entry(node):
    with HttpConnection(node) as connection:
        connection.request("GET", f"/kv/{scratch_key()}?wait=1", fields={"If-None-Match": '"0"'},
                           expected=(200, 304, 404))


def abort_http(node):
    """Disconnects in a head, a body, a wait, a listing, or large answers."""
    with HttpConnection(node) as connection:
        connection.put_all({LARGE_KEY: LARGE_VALUE})
        put = connection.encode("PUT", f"/kv/{LARGE_KEY}", LARGE_VALUE)
        wait = connection.encode("GET", f"/kv/{scratch_key()}/absent?wait=3600", fields={"If-None-Match": '"0"'})
        abort(connection, [put[:30], put[:-1000], wait, connection.encode("GET", "/kv?values"),
                           connection.encode("GET", f"/kv/{LARGE_KEY}") * 8])


def abort_redis(node):
    """Disconnects in a command, a transaction, or large replies."""
    key = scratch_key()
    with RedisConnection(node) as connection:
        abort(connection, [resp.encode("SET", LARGE_KEY, LARGE_VALUE)[:-1000], resp.encode("GET", LARGE_KEY) * 8,
                           resp.encode("WATCH", key) + resp.encode("MULTI") + resp.encode("SET", key, "never")])


def abort(connection, last_messages):
    connection.socket.sendall(random.choice(last_messages))
    time.sleep(random.choice((0, 0.02)))
    if random.random() < 0.5:
        connection.reset()


def fail_handshake(node):
    """Sends nothing, a part of a TLS record, requests without TLS, or noise."""
    with socket.create_connection((HOST, node.port), PATIENCE) as connection:
        connection.sendall(random.choice([b"", b"\x16\x03\x01\x02\x00\x01", b"GET /kv HTTP/1.0\r\n\r\n",
                                          resp.encode("PING"), random.randbytes(100)]))


def trespass_over_http(node):
    account, status = random.choice([("stranger", 401), ("monitor", 403), ("writer", 403)])
    with HttpConnection(node, account) as connection:
        connection.request("PUT", "/kv/foreign", expected=(status,))


def trespass_over_redis(node):
    token = node.credentials.tokens["writer"]
    with node.redis(token=None) as connection:
        for command, expected in [(("GET", "foreign"), b"-NOAUTH"), (("AUTH", "wrong"), b"-WRONGPASS"),
                                  (("AUTH", token), b"+OK"), (("GET", "foreign"), b"-NOPERM")]:
            reply = connection.raw(*command)
            require(reply.startswith(expected), f"{command[0]} was answered with {reply} instead of {expected}")


VISITS = (use_http, use_redis, scrape_metrics, wait_for_entry, abort_http, abort_redis, fail_handshake,
          trespass_over_http, trespass_over_redis)
