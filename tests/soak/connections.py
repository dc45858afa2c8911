"""Client connections with TLS and a token. Both kinds read and write several keys in one pipeline."""
import http.client
import socket
import struct

from harness import resp
from harness import HOST, PATIENCE, require

# The result of a request that a node has refused for now, or whose outcome the node does not know.
UNAVAILABLE = object()


class TlsConnection(resp.Connection):
    """Sends no token by itself."""

    def __init__(self, node, account="writer"):
        super().__init__(node.port, PATIENCE)
        self._stream.close()
        self.socket = node.credentials.tls.wrap_socket(self.socket, server_hostname=HOST)
        self._stream = self.socket.makefile("rb")
        self._credentials = node.credentials
        self._account = account

    @property
    def token(self):
        return self._credentials.tokens.get(self._account, "unknown")

    def reset_on_close(self):
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))


class HttpConnection(TlsConnection):

    def encode(self, method, path, body=b"", headers=()):
        lines = [f"{method} {path} HTTP/1.1", f"Host: {HOST}", f"Authorization: Bearer {self.token}",
                 f"Content-Length: {len(body)}", *headers]
        return "\r\n".join(lines).encode() + b"\r\n\r\n" + body

    def request(self, method, path, body=b"", headers=(), expected=(200,)):
        """The body of the answer, None for 404, or UNAVAILABLE."""
        return self._exchange([self.encode(method, path, body, headers)], expected)[0]

    def get_all(self, keys):
        return self._exchange([self.encode("GET", f"/kv/{key}") for key in keys], (200, 404))

    def put_all(self, entries):
        return self._exchange([self.encode("PUT", f"/kv/{key}", value) for key, value in entries.items()], (200, 201))

    def _exchange(self, requests, expected):
        self.socket.sendall(b"".join(requests))
        return [self._read_answer(expected) for _ in requests]

    def _read_answer(self, expected):
        line = self._stream.readline()
        require(line, "the node has closed the connection without an answer")
        status = int(line.split()[1])
        headers = http.client.parse_headers(self._stream)
        if "Transfer-Encoding" in headers:
            body = b"".join(iter(self._read_chunk, b""))
        else:
            body = self._stream.read(int(headers.get("Content-Length", 0)))
        if status in (503, 504):
            return UNAVAILABLE
        require(status in expected, f"the status is {status} instead of {expected}: {body[:200]}")
        return None if status == 404 else body

    def _read_chunk(self):
        return self._stream.read(int(self._stream.readline(), 16) + 2)[:-2]


class RedisConnection(TlsConnection):
    _sent_token = None

    def authenticate(self):
        """Sends AUTH on a new connection, and after a rotation."""
        if self._sent_token != self.token:
            self._sent_token = self.token
            reply = self.call("AUTH", self._sent_token)
            require(reply == "OK", f"AUTH was answered with {reply}")

    def pipeline(self, commands):
        self.authenticate()
        self.socket.sendall(b"".join(resp.encode(*command) for command in commands))
        return [self._read_reply() for _ in commands]

    def get_all(self, keys):
        return self.pipeline([("GET", key) for key in keys])

    def put_all(self, entries):
        return self.pipeline([("SET", key, value) for key, value in entries.items()])

    def _read_reply(self):
        reply = resp.parse(self.read_raw())
        if not isinstance(reply, resp.Error):
            return reply
        require(reply.code in ("TRYAGAIN", "OUTCOMEUNKNOWN"), f"a command was answered with {reply.text}")
        return UNAVAILABLE
