"""Connections that tell a refusal from an unknown outcome. They never repeat a request, and reconnect when needed."""
import contextlib
import json

from harness import resp

# Longer than a node's own deadline for a request.
TIMEOUT_S = 10


class RefusedError(Exception):
    """The request was not applied."""


class OutcomeUnknownError(Exception):
    """The request may have been applied, or may still be."""


class UnexpectedAnswerError(Exception):
    """No fault justifies this answer."""


class ReconnectingClient:

    def __init__(self, node):
        self._node = node
        self._connection = None

    def close(self):
        if self._connection:
            self._connection.close()
        self._connection = None

    @contextlib.contextmanager
    def _connected(self, connect):
        try:
            self._connection = self._connection or connect()
        except OSError as error:
            raise RefusedError from error
        try:
            yield self._connection
        except OSError as error:
            self.close()
            raise OutcomeUnknownError from error


class HttpClient(ReconnectingClient):

    def answer(self, method, path, body=None, headers=None, expected=(200, 201)):
        with self._connected(self._node.http) as connection:
            answer = connection.request(method, path, body, headers)
        if answer.fields.get("Connection") == "close":
            self.close()
        if answer.status not in expected:
            error_type = {503: RefusedError, 504: OutcomeUnknownError}.get(answer.status, UnexpectedAnswerError)
            raise error_type(f"{method} {path}: {answer.status} {answer.body.decode()}")
        return answer

    def request(self, method, path, body=None, headers=None, expected=(200, 201)):
        """Returns the status, the entry's version or None, and the body."""
        answer = self.answer(method, path, body, headers, expected)
        return answer.status, answer.version, answer.body.decode()

    def get(self, key):
        status, _, text = self.request("GET", f"/kv/{key}", expected=(200, 404))
        return text if status == 200 else None

    def put(self, key, value):
        self.request("PUT", f"/kv/{key}", value)

    def increment(self, key):
        return int(self.request("POST", f"/kv/{key}?add=1")[2])

    def get_all(self, keys):
        return self._transact(keys, op="get")

    def put_all(self, keys, value):
        self._transact(keys, op="put", value=value)

    def increment_all(self, keys):
        return self._transact(keys, op="add", add=1)

    def _transact(self, keys, **step):
        """Applies the step to each key, and returns the values."""
        body = "".join(json.dumps({"key": key, **step}) + "\n" for key in keys)
        _, _, text = self.request("POST", "/batch?atomic", body)
        lines = [json.loads(line) for line in text.splitlines()]
        expected = (200, 404) if step["op"] == "get" else (200, 201)
        if len(lines) != len(keys) or any(line["status"] not in expected for line in lines):
            raise UnexpectedAnswerError(f"atomic {step['op']} of {keys}: {text}")
        return [line.get("value") for line in lines]


class RedisClient(ReconnectingClient):

    def exchange(self, request, reply_count):
        """Sends encoded commands, and returns their replies."""
        with self._connected(self._node.redis) as connection:
            connection.send(request)
            return [connection.read() for _ in range(reply_count)]

    def call(self, *command):
        reply, = self.exchange(resp.encode(*command), 1)
        self._raise_if_error(f"{command[0]} {command[1]}", reply)
        return reply

    def get(self, key):
        value = self.call("GET", key)
        return None if value is None else value.decode()

    def put(self, key, value):
        self.call("SET", key, value)

    def increment(self, key):
        return self.call("INCR", key)

    def get_all(self, keys):
        values = self.call("MGET", *keys)
        if len(values) != len(keys):
            raise UnexpectedAnswerError(f"MGET {keys}: {values}")
        return [None if value is None else value.decode() for value in values]

    def put_all(self, keys, value):
        self.call("MSET", *(word for key in keys for word in (key, value)))

    def increment_all(self, keys):
        commands = [["MULTI"], *(["INCR", key] for key in keys), ["EXEC"]]
        *_, replies = self.exchange(b"".join(resp.encode(*command) for command in commands), len(commands))
        self._raise_if_error(f"EXEC {keys[0]}", replies)
        # An EXEC that fails as a whole gives each command the same error.
        if len(set(replies)) == 1:
            self._raise_if_error(f"EXEC {keys[0]}", replies[0])
        if len(replies) != len(keys) or any(map(resp.error_code, replies)):
            raise UnexpectedAnswerError(f"EXEC {keys[0]}: {replies}")
        return replies

    @staticmethod
    def _raise_if_error(request, reply):
        if isinstance(reply, resp.Error):
            error_types = {"TRYAGAIN": RefusedError, "OUTCOMEUNKNOWN": OutcomeUnknownError}
            raise error_types.get(reply.code, UnexpectedAnswerError)(f"{request}: {reply.text}")
