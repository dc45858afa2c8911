"""Clients that send exactly the given bytes. They repeat nothing and never reconnect."""
import contextlib
import dataclasses
import http.client
import json
import socket
import ssl
import struct

from . import HOST, PATIENCE

CONNECTION_ENDED = (ConnectionError, ssl.SSLEOFError, ssl.SSLZeroReturnError)


class Client:
    """`tls` is an SSLContext. The server sees `source` as the client's address.

    Reading raises ConnectionError if the server has closed the connection, and TimeoutError if it is silent.
    """

    def __init__(self, port, timeout=PATIENCE, host=HOST, tls=None, source=None):
        connected = socket.create_connection((host, port), timeout, None if source in (None, host) else (source, 0))
        connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.socket = tls.wrap_socket(connected, server_hostname=host) if tls else connected
        self.stream = self.socket.makefile("rb")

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
    fields: dict  # with names in title case, such as Etag, because proxies change the case
    body: bytes

    @property
    def version(self):
        """Of the entry, or None."""
        return int(self.fields["Etag"].strip('"')) if "Etag" in self.fields else None

    def refusal(self):
        """The status and the error's code."""
        return self.status, json.loads(self.body)["error"] if self.status >= 400 else None

    def json_lines(self):
        return [json.loads(line) for line in self.body.splitlines()]


class HttpClient(Client):

    def __init__(self, port, token=None, **options):
        super().__init__(port, **options)
        self.token = token

    def encode(self, method, path, body=b"", fields=None):
        body = body.encode() if isinstance(body, str) else body or b""
        defaults = {"Host": "localhost", "Authorization": self.token and f"Bearer {self.token}",
                    "Content-Length": len(body)}
        lines = "".join(f"{name}: {value}\r\n" for name, value in (defaults | (fields or {})).items()
                        if value not in (None, 0))
        return f"{method} {path} HTTP/1.1\r\n{lines}\r\n".encode() + body

    def request(self, method, path, body=b"", fields=None):
        self.send(self.encode(method, path, body, fields))
        return self.read(has_body=method != "HEAD")

    def open(self, path, fields=None):
        """Sends a GET whose answer may have no end. Returns an HTTPResponse, which takes over the connection."""
        with self:
            self.send(self.encode("GET", path, fields=fields))
            response = http.client.HTTPResponse(self.socket)
        response.begin()
        return response

    def announce_put(self, path, size):
        """Sends only the head. The answer has the status 100 if the node wants the body."""
        return self.request("PUT", path, fields={"Content-Length": size, "Expect": "100-continue"})

    def read(self, has_body=True):
        status = int(self._read_line().split()[1])
        fields = {name.title(): value for name, value in (line.split(": ", 1) for line in iter(self._read_line, ""))}
        if not has_body:
            return Answer(status, fields, b"")
        if fields.get("Transfer-Encoding") == "chunked":
            return Answer(status, fields, b"".join(iter(self._read_chunk, b"")))
        return Answer(status, fields, self._read_bytes(int(fields.get("Content-Length", 0))))

    def _read_chunk(self):
        return self._read_bytes(int(self._read_line(), 16) + 2)[:-2]

    def _read_bytes(self, count):
        data = self.stream.read(count)
        if len(data) < count:
            raise ConnectionError(f"The answer ends after {len(data)} of {count} bytes")
        return data

    def _read_line(self):
        line = self.stream.readline()
        if not line.endswith(b"\r\n"):
            raise ConnectionError(f"The answer ends too early: {line}")
        return line[:-2].decode()


def request(method, path, body=b"", fields=None, excused=(), **options):
    """Sends one request on a new connection. After an exception of the types `excused`, the status is None."""
    try:
        with HttpClient(**options) as client:
            return client.request(method, path, body, fields)
    except excused as error:
        return Answer(None, {}, repr(error).encode())
