#!/usr/bin/env python3
"""Cuts the peer connection at each INCR that one node passes on to another. The INCR must count at most once.

Usage: cut_connection.py DHTD

The second node advertises the address of a proxy, which reads the frames of libdht/doc/internals/wire_format.md.
"""
import contextlib
import itertools
import socket
import struct
import sys
import threading

from harness import HOST, free_port, require
from harness.nodes import Servers
from harness.resp import Connection, Error

FRAME_HEADER = struct.Struct("<IIHBB")  # length, checksum, type, lane, part
WRITE_TYPES = (2, 8)  # write, transact
CUTS = 8
# The values that a new counter may have after its INCR, for each moment of the cut.
POSSIBLE_COUNTS = {"before the request": (0, 1), "after the request": (0, 1), "before the reply": (1,)}


def messages(connection):
    """Yields type and bytes: first of the lines of the HTTP upgrade, which have no type, and then of each frame."""
    with connection.makefile("rb") as stream:
        for line in stream:
            yield None, line
            if line == b"\r\n":
                break
        while len(header := stream.read(FRAME_HEADER.size)) == FRAME_HEADER.size:
            length, _, frame_type, _, _ = FRAME_HEADER.unpack(header)
            yield frame_type, header + stream.read(length)


def in_background(function, *arguments):
    threading.Thread(target=function, args=arguments, daemon=True).start()


class Proxy:
    """Cuts a connection at the first write of `key`. A repeated write passes, so that it would count again."""

    def __init__(self, node_port):
        self.port = free_port()
        self.key = None
        self.moment = None
        in_background(self._accept, socket.create_server((HOST, self.port)), node_port)

    def _accept(self, listener, node_port):
        while True:
            opener, _ = listener.accept()
            try:
                acceptor = socket.create_connection((HOST, node_port))
            except OSError:
                opener.close()
                continue
            drops_reply = threading.Event()
            in_background(self._relay, self._requests(opener, drops_reply), acceptor)
            in_background(self._relay, self._replies(acceptor, drops_reply), opener)

    @staticmethod
    def _relay(frames, receiver):
        with contextlib.suppress(OSError):
            receiver.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for frame in frames:
                receiver.sendall(frame)
        # This also ends the relay of the other direction, which reads from `receiver`.
        with contextlib.suppress(OSError):
            receiver.shutdown(socket.SHUT_RDWR)

    def _requests(self, opener, drops_reply):
        for frame_type, frame in messages(opener):
            moment = None
            if frame_type in WRITE_TYPES and self.key and self.key.encode() in frame:
                self.key, moment = None, self.moment
                drops_reply.set()
            if moment == "before the request":
                return
            yield frame
            if moment == "after the request":
                return

    @staticmethod
    def _replies(acceptor, drops_reply):
        for _, frame in messages(acceptor):
            if drops_reply.is_set():
                return
            yield frame


def increment(client, proxy, key):
    """Checks one INCR of a new key. Returns True if the INCR was passed on, and so was cut."""
    proxy.key = key
    answer = client.call("INCR", key)
    was_cut = proxy.key is None
    value = client.call("GET", key)
    outcome = f"INCR {key} ({proxy.moment if was_cut else 'no cut'}) answered {answer}, and then GET answered {value}"
    require(not isinstance(value, Error), outcome)
    if was_cut and isinstance(answer, Error):
        require(answer.code == "OUTCOMEUNKNOWN" and int(value or 0) in POSSIBLE_COUNTS[proxy.moment], outcome)
    else:
        require((answer, value) == (1, b"1"), outcome)
    return was_cut


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    with Servers(sys.argv[1]) as servers:
        # The long lease keeps the primaries in place on a busy machine.
        first = servers.start_node("--lease=10000")
        port = free_port()
        proxy = Proxy(port)
        second = servers.start_node(f"--advertise={HOST}:{proxy.port}", join=first, port=port)
        servers.wait_until_safe([first, second])
        keys = (f"counter-{number:03}" for number in range(1000))
        with Connection(first.port) as client:
            for proxy.moment in POSSIBLE_COUNTS:
                cut_keys = list(itertools.islice((key for key in keys if increment(client, proxy, key)), CUTS))
                require(len(cut_keys) == CUTS, f"only {len(cut_keys)} INCRs passed the proxy")
                print(f"{CUTS} connections cut {proxy.moment}: no INCR counted twice")


if __name__ == "__main__":
    main()
