"""A raw connection that speaks Redis' protocol, RESP 2 and 3. It repeats nothing and follows no redirection.

    with Connection(port) as connection:
        connection.raw("GET", "key")   # b"$5\\r\\nvalue\\r\\n"
        connection.call("GET", "key")  # b"value"
"""
import dataclasses
import io

from . import require
from .clients import Client


@dataclasses.dataclass(frozen=True)
class Error:
    """An error reply. It is a value, because a list may contain errors."""
    text: str

    @property
    def code(self):
        return self.text.partition(" ")[0]


def error_code(reply):
    """The first word of an error, or None for any other reply."""
    return reply.code if isinstance(reply, Error) else None


def encode(*command):
    """The bytes of a command. Its words are bytes, texts or numbers."""
    words = [word if isinstance(word, bytes) else str(word).encode() for word in command]
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%b\r\n" % (len(word), word) for word in words)


def parse(raw):
    """The value of one reply: bytes for a bulk string, str for a status, list for an array or a set, dict for a map."""
    return read(io.BytesIO(raw))


def read(stream):
    """The value of the next reply in a binary file."""
    return _read_value(stream, bytearray())


_LINE_TYPES = {
    b"+": lambda text: text.decode("latin-1"),
    b"-": lambda text: Error(text.decode("latin-1")),
    b":": int,
    b"(": int,
    b",": float,
    b"#": lambda text: text == b"t",
    b"_": lambda text: None,
}
_BULK_TYPES = {
    b"$": bytes,
    b"=": lambda text: text[len(b"txt:"):],
    b"!": _LINE_TYPES[b"-"],
}


def _read_value(stream, raw):
    """Reads one reply, appends its bytes to `raw`, and returns its value."""
    line = stream.readline()
    raw += line
    if not line.endswith(b"\r\n"):
        raise ConnectionError(f"The reply ends too early: {bytes(raw[-200:])}")
    kind, text = line[:1], line[1:-2]
    if kind in _LINE_TYPES:
        return _LINE_TYPES[kind](text)
    if line in (b"$-1\r\n", b"*-1\r\n"):
        return None
    if kind in _BULK_TYPES:
        body = stream.read(int(text) + 2)
        raw += body
        if body[int(text):] != b"\r\n":
            raise ConnectionError(f"A string does not have its announced length: {bytes(raw[-200:])}")
        return _BULK_TYPES[kind](body[:-2])
    if kind in b"*~>":
        return [_read_value(stream, raw) for _ in range(int(text))]
    if kind == b"%":
        return {_read_value(stream, raw): _read_value(stream, raw) for _ in range(int(text))}
    raise ValueError(f"Not a reply: {line}")


class Connection(Client):

    def __init__(self, port, timeout=60, token=None, **options):
        super().__init__(port, timeout, **options)
        if token:
            self.authenticate(token)

    def authenticate(self, token):
        reply = self.call("AUTH", token)
        require(reply == "OK", f"AUTH was answered with {reply}")

    def read(self):
        """The value of the next reply."""
        return read(self.stream)

    def read_raw(self):
        """The bytes of the next reply."""
        raw = bytearray()
        _read_value(self.stream, raw)
        return bytes(raw)

    def raw(self, *command):
        """Sends a command and returns the bytes of its reply."""
        self.send(encode(*command))
        return self.read_raw()

    def call(self, *command):
        """Sends a command and returns the value of its reply."""
        return parse(self.raw(*command))

    def error_of(self, *command):
        """The first word of the error, or None if the command succeeds."""
        return error_code(self.call(*command))

    def pipeline(self, commands):
        """Sends all commands at once and returns the values of their replies."""
        encoded = [encode(*command) for command in commands]
        self.send(b"".join(encoded))
        return [self.read() for _ in encoded]
