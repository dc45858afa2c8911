"""Clients that send exactly the given bytes. They repeat nothing and never reconnect."""
import contextlib
import dataclasses
import json
import socket
import ssl
import struct

from harness import resp

command_bytes = resp.encode
CONNECTION_ENDED = (ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError)


class Client:

    def __init__(self, connected_socket):
        self.socket = connected_socket
        self.stream = connected_socket.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.stream.close()
        self.socket.close()

    def reset(self):
        """Ends the connection with RST."""
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        self.close()

    def send(self, data):
        self.socket.sendall(data)

    def try_send(self, data):
        """Returns false if the node has ended the connection."""
        try:
            self.send(data)
            return True
        except CONNECTION_ENDED:
            return False

    def read_to_end(self):
        """Raises TimeoutError if the node keeps the connection open."""
        received = bytearray()
        with contextlib.suppress(*CONNECTION_ENDED):
            while piece := self.stream.read1():
                received += piece
        return bytes(received)


@dataclasses.dataclass
class Answer:
    status: int
    fields: dict
    body: bytes

    def refusal(self):
        """The status and the error's code."""
        return self.status, json.loads(self.body)["error"] if self.status >= 400 else None

    def json_lines(self):
        return [json.loads(line) for line in self.body.splitlines()]


class HttpClient(Client):

    def __init__(self, connected_socket, token):
        super().__init__(connected_socket)
        self.token = token

    def encode(self, method, path, body=b"", fields=None):
        defaults = {"Host": "localhost", "Authorization": self.token and f"Bearer {self.token}",
                    "Content-Length": len(body)}
        lines = "".join(f"{name}: {value}\r\n" for name, value in (defaults | (fields or {})).items() if value)
        return f"{method} {path} HTTP/1.1\r\n{lines}\r\n".encode() + body

    def request(self, method, path, body=b"", fields=None):
        self.send(self.encode(method, path, body, fields))
        return self.read()

    def announce_put(self, path, size):
        """Sends only the head. The answer has the status 100 if the node wants the body."""
        return self.request("PUT", path, fields={"Content-Length": size, "Expect": "100-continue"})

    def read(self):
        status = int(self._read_line().split()[1])
        fields = dict(line.split(": ", 1) for line in iter(self._read_line, ""))
        if fields.get("Transfer-Encoding") == "chunked":
            return Answer(status, fields, b"".join(iter(self._read_chunk, b"")))
        return Answer(status, fields, self.stream.read(int(fields.get("Content-Length", 0))))

    def _read_chunk(self):
        return self.stream.read(int(self._read_line(), 16) + 2)[:-2]

    def _read_line(self):
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError(f"The answer ends too early: {line}")
        return line[:-2].decode()


class RedisClient(Client):

    def __init__(self, connected_socket, token):
        super().__init__(connected_socket)
        if token:
            reply = self.call("AUTH", token)
            assert reply == "OK", reply

    def read(self):
        return resp.read(self.stream)

    def call(self, *command):
        self.send(command_bytes(*command))
        return self.read()

    def error_of(self, *command):
        """The first word of the error, or None if the command succeeds."""
        reply = self.call(*command)
        return reply.code if isinstance(reply, resp.Error) else None
