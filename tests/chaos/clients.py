"""Connections that tell a refusal from an unknown outcome. They never repeat a request, and reconnect when needed."""
import http.client
import socket

from harness import resp

# Longer than a node's own deadline for a request.
TIMEOUT_S = 10


class RefusedError(Exception):
    """The request was not applied."""


class OutcomeUnknownError(Exception):
    """The request may have been applied, or may still be."""


class UnexpectedAnswerError(Exception):
    """No fault justifies this answer."""


class HttpClient:

    def __init__(self, node):
        self._connection = http.client.HTTPConnection(node.host, node.port, timeout=TIMEOUT_S)

    def close(self):
        self._connection.close()

    def request(self, method, path, body=None, headers=None, expected=(200, 201)):
        """Returns the status, the entry's version or None, and the body."""
        try:
            if self._connection.sock is None:
                self._connection.connect()
        except OSError as error:
            raise RefusedError from error
        try:
            self._connection.request(method, path, body and body.encode(), headers or {})
            response = self._connection.getresponse()
            text = response.read().decode()
        except (OSError, http.client.HTTPException) as error:
            self.close()
            raise OutcomeUnknownError from error
        if response.status not in expected:
            error_type = {503: RefusedError, 504: OutcomeUnknownError}.get(response.status, UnexpectedAnswerError)
            raise error_type(f"{method} {path}: {response.status} {text}")
        tag = response.getheader("ETag")
        return response.status, tag and int(tag.strip('"')), text

    def get(self, key):
        status, _, text = self.request("GET", f"/kv/{key}", expected=(200, 404))
        return text if status == 200 else None

    def put(self, key, value):
        self.request("PUT", f"/kv/{key}", value)

    def increment(self, key):
        return int(self.request("POST", f"/kv/{key}?add=1")[2])


class RedisClient:

    def __init__(self, node):
        self._address = node.host, node.port
        self._socket = self._stream = None

    def close(self):
        if self._socket:
            self._stream.close()
            self._socket.close()
        self._socket = self._stream = None

    def exchange(self, request, reply_count):
        """Sends encoded commands, and returns their replies."""
        try:
            if not self._socket:
                self._socket = socket.create_connection(self._address, TIMEOUT_S)
                self._stream = self._socket.makefile("rb")
        except OSError as error:
            raise RefusedError from error
        try:
            self._socket.sendall(request)
            return [resp.read(self._stream) for _ in range(reply_count)]
        except OSError as error:
            self.close()
            raise OutcomeUnknownError from error

    def call(self, *command):
        reply, = self.exchange(resp.encode(*command), 1)
        if isinstance(reply, resp.Error):
            error_types = {"TRYAGAIN": RefusedError, "OUTCOMEUNKNOWN": OutcomeUnknownError}
            raise error_types.get(reply.code, UnexpectedAnswerError)(f"{command[0]} {command[1]}: {reply.text}")
        return reply

    def get(self, key):
        value = self.call("GET", key)
        return None if value is None else value.decode()

    def put(self, key, value):
        self.call("SET", key, value)

    def increment(self, key):
        return self.call("INCR", key)
