"""Writers and watchers that need little CPU time, because they share the cores with the nodes."""
import itertools
import selectors
import socket
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager

from harness import HOST, PATIENCE, require
from harness.resp import encode
from harness.workers import repeating

PREFIX = "watched/"
VALUE = b"v" * 100


class Client:
    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection((HOST, port), PATIENCE)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)

    def close(self) -> None:
        self.socket.close()

    def read(self) -> bytes:
        data = self.socket.recv(1 << 16)
        require(data, "the server has closed a connection")
        return data


class RedisWriter(Client):
    """Overwrites `keys` keys in turn, with pipelines of `depth` commands that are encoded in advance."""

    def __init__(self, port: int, keys: int, depth: int, value: bytes = VALUE) -> None:
        self.depth = depth
        self.written = 0
        self._replies = b"+OK\r\n" * depth
        self._pipelines = itertools.cycle([
            b"".join(encode("SET", f"{PREFIX}{key:06}", value) for key in range(first, first + depth))
            for first in range(0, keys, depth)])
        super().__init__(port)

    def write(self) -> None:
        """Sends one pipeline, and waits for its replies."""
        self.socket.sendall(next(self._pipelines))
        replies = b""
        while replies != self._replies:
            replies += self.read()
            if not self._replies.startswith(replies):
                require(False, f"a write failed: {replies[replies.find(b'-'):][:200]!r}")
        self.written += self.depth

    def write_paced(self, count: int, per_second: float) -> float:
        """Returns the seconds taken. After a delay, pipelines follow without a pause until the schedule is met."""
        began = time.monotonic()
        for done in range(self.depth, count + 1, self.depth):
            self.write()
            if done < count:
                time.sleep(max(0.0, began + done / per_second - time.monotonic()))
        return time.monotonic() - began


class HttpWriter(Client):
    def __init__(self, port: int) -> None:
        super().__init__(port)
        self._answer = b""

    def send_put(self, key: str) -> None:
        self.socket.sendall(b"PUT /db/%b HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b"
                            % (key.encode(), len(VALUE), VALUE))

    def receive(self) -> bool:
        """Reads once. Returns True if the answer is complete."""
        self._answer += self.read()
        if b"\r\n\r\n" not in self._answer:
            return False
        answer, self._answer = self._answer, b""
        require(answer.startswith(b"HTTP/1.1 2") and answer.endswith(b"\r\n\r\n"), f"a write failed: {answer!r}")
        return True

    def put(self, key: str) -> None:
        self.send_put(key)
        while not self.receive():
            pass


class Watcher(Client):
    """Counts the events of GET /watch. Parses neither JSON nor chunks, because a chunk has only whole lines."""

    def __init__(self, port: int, prefix: str = PREFIX) -> None:
        super().__init__(port)
        self.puts = self.resets = 0
        self.is_synced = False
        self.last_put_time = 0.0
        self.error = ""
        self._partial_line = b""
        self.socket.sendall(f"GET /watch?prefix={prefix}&values HTTP/1.1\r\nHost: localhost\r\n\r\n".encode())

    def receive(self) -> bool:
        """Reads once. Returns True if a put has arrived. The end of the stream sets `error`."""
        try:
            data = self.socket.recv(1 << 16)
        except OSError as error:
            self.error = str(error)
            return False
        lines, _, self._partial_line = (self._partial_line + data).rpartition(b"\n")
        if puts := lines.count(b'"event":"put"'):
            self.last_put_time = time.monotonic()
        self.resets += lines.count(b'"event":"reset"')
        self.puts += puts
        self.is_synced = self.is_synced or b'"event":"synced"' in lines
        if not data:
            self.error = "the node has closed the connection"
        elif b'"error"' in lines:
            self.error = next(line for line in lines.splitlines() if b'"error"' in line).decode()
        return puts > 0

    def read_until_synced(self) -> None:
        while not self.is_synced:
            self.receive()
            require(not self.error, f"a watch failed: {self.error}")

    def is_done(self, puts: int) -> bool:
        """True if all `puts` have arrived, or if the node has announced that they will not."""
        return self.puts >= puts or self.resets > 0 or bool(self.error)


@contextmanager
def reading(watchers: Sequence[Watcher]) -> Iterator[None]:
    """Reads the watchers on another thread, and closes them at the end of the block."""
    def read() -> None:
        for ready, _ in selector.select(0.1):
            ready.data.receive()
            if ready.data.error:
                selector.unregister(ready.fileobj)

    with selectors.DefaultSelector() as selector, ExitStack() as stack:
        for watcher in watchers:
            stack.callback(watcher.close)
            selector.register(watcher.socket, selectors.EVENT_READ, watcher)
        with repeating(read, pause=0):
            yield
