"""Just enough gRPC to put and to watch in etcd.

etcd's JSON gateway would add a hop inside the server, and a gRPC library would add threads to the client. With plain
sockets, etcd and dhtd are both measured on their own protocol and by the same code.
"""
import itertools
import struct

from bench.watch.clients import VALUE, Client
from harness import require

DATA, HEADERS, RST_STREAM, SETTINGS, PING, GOAWAY, WINDOW_UPDATE = 0, 1, 3, 4, 6, 7, 8
END_STREAM, ACK, END_HEADERS = 1, 1, 4
INITIAL_WINDOW_SIZE = 4
FRAME_HEADER_BYTES = 9


def frame(kind: int, flags: int, stream: int, payload: bytes) -> bytes:
    return len(payload).to_bytes(3) + struct.pack(">BBI", kind, flags, stream) + payload


def short_string(text: bytes) -> bytes:
    """HPACK and Protocol Buffers encode a length below 127 in the same way."""
    assert len(text) < 127
    return bytes([len(text)]) + text


def field(number: int, content: bytes) -> bytes:
    return bytes([number << 3 | 2]) + short_string(content)


def key_range(prefix: str) -> bytes:
    first = prefix.encode()
    return field(1, first) + field(2, first[:-1] + bytes([first[-1] + 1]))


class GrpcClient:
    def __init__(self, port: int) -> None:
        self._client = Client(port)
        self.socket = self._client.socket
        self._streams = itertools.count(1, 2)
        self._input = b""
        window = 1 << 30  # never used up, so the client sends no further updates
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                            + frame(SETTINGS, 0, 0, struct.pack(">HI", INITIAL_WINDOW_SIZE, window))
                            + frame(WINDOW_UPDATE, 0, 0, window.to_bytes(4)))

    def close(self) -> None:
        self._client.close()

    def call(self, method: bytes, message: bytes, flags: int) -> None:
        stream = next(self._streams)
        headers = {b":method": b"POST", b":scheme": b"http", b":path": b"/etcdserverpb." + method,
                   b":authority": b"localhost", b"content-type": b"application/grpc", b"te": b"trailers"}
        block = b"".join(b"\0" + short_string(name) + short_string(value) for name, value in headers.items())
        self.socket.sendall(frame(HEADERS, END_HEADERS, stream, block)
                            + frame(DATA, flags, stream, struct.pack(">BI", 0, len(message)) + message))

    def receive(self) -> bool:
        """Reads once. Returns True if a message has arrived. A failed call has no message."""
        self._input += self._client.read()
        has_message = False
        while len(self._input) >= (end := FRAME_HEADER_BYTES + int.from_bytes(self._input[:3])):
            kind, flags, payload = self._input[3], self._input[4], self._input[FRAME_HEADER_BYTES:end]
            self._input = self._input[end:]
            require(kind not in (RST_STREAM, GOAWAY), f"etcd has ended a call: {payload!r}")
            if kind in (SETTINGS, PING) and not flags & ACK:
                self.socket.sendall(frame(kind, ACK, 0, payload if kind == PING else b""))
            has_message |= kind == DATA and bool(payload)
        return has_message

    def read_message(self) -> None:
        while not self.receive():
            pass


class EtcdWriter(GrpcClient):
    def send_put(self, key: str) -> None:
        self.call(b"KV/Put", field(1, key.encode()) + field(2, VALUE), END_STREAM)

    def send_range(self, prefix: str) -> None:
        self.call(b"KV/Range", key_range(prefix), END_STREAM)


class EtcdWatcher(GrpcClient):
    def __init__(self, port: int, prefix: str) -> None:
        super().__init__(port)
        self.call(b"Watch/Watch", field(1, key_range(prefix)), 0)

    def read_until_synced(self) -> None:
        """The first message confirms the watch."""
        self.read_message()
