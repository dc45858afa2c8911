"""Counts the TCP payload between the nodes, with the kernel's counters of each connection (sock_diag(7)).

A connection counts if a node has opened it to a node's port. So clients and other programs on loopback do not count.
The counters end with the connection, so the bytes since the last sample of a closed connection are missing.
"""
import os
import socket
import struct
from collections.abc import Collection, Iterator
from typing import NamedTuple

from harness.nodes import Node

NETLINK_SOCK_DIAG = 4
SOCK_DIAG_BY_FAMILY = 20
NLM_F_DUMP_REQUEST = 0x301
NLMSG_ERROR = 2
NLMSG_DONE = 3
INET_DIAG_INFO = 2
TCP_TIME_WAIT = 6
TCP_LISTEN = 10

HEADER = struct.Struct("=IHH8x")  # nlmsghdr: length, type, flags
REQUEST = struct.Struct("=BBBxI48x")  # inet_diag_req_v2: family, protocol, extensions, states
MESSAGE = struct.Struct("=6x2s36xQ16xI")  # inet_diag_msg: remote port, cookie, inode
ATTRIBUTE = struct.Struct("=HH")  # rtattr: length, type
TCP_INFO = struct.Struct("=120xQQ")  # tcp_info: bytes_acked, bytes_received


class TcpSocket(NamedTuple):
    cookie: int
    inode: int
    remote_port: int
    both_ways_bytes: int


def records(data: bytes, header: struct.Struct) -> Iterator[tuple[int, bytes]]:
    """Yields the type and the body of each netlink message or attribute."""
    offset = 0
    while offset < len(data):
        length, kind, *_ = header.unpack_from(data, offset)
        yield kind, data[offset + header.size:offset + length]
        offset += (length + 3) & ~3


def tcp_sockets() -> Iterator[TcpSocket]:
    states = 0xFFF & ~(1 << TCP_TIME_WAIT | 1 << TCP_LISTEN)
    with socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, NETLINK_SOCK_DIAG) as link:
        link.settimeout(30)
        link.send(HEADER.pack(HEADER.size + REQUEST.size, SOCK_DIAG_BY_FAMILY, NLM_F_DUMP_REQUEST)
                  + REQUEST.pack(socket.AF_INET, socket.IPPROTO_TCP, 1 << (INET_DIAG_INFO - 1), states))
        while True:
            for kind, body in records(link.recv(1 << 16), HEADER):
                if kind in (NLMSG_DONE, NLMSG_ERROR):
                    if code := -struct.unpack_from("=i", body)[0]:
                        raise OSError(code, f"The kernel does not list TCP sockets: {os.strerror(code)}")
                    return
                port, cookie, inode = MESSAGE.unpack_from(body)
                if info := dict(records(body[MESSAGE.size:], ATTRIBUTE)).get(INET_DIAG_INFO):
                    yield TcpSocket(cookie, inode, int.from_bytes(port, "big"), sum(TCP_INFO.unpack_from(info)))


class PeerTraffic:

    def __init__(self) -> None:
        self._bytes: dict[int, int] = {}
        self._of_clients: set[int] = set()

    def sample(self, nodes: Collection[Node]) -> int:
        """Returns the bytes of all connections so far."""
        ports = {node.port for node in nodes}
        sockets = [each for each in tcp_sockets() if each.remote_port in ports and each.cookie not in self._of_clients]
        has_new = any(each.cookie not in self._bytes for each in sockets)
        files = {file for node in nodes for file in node.open_files()} if has_new else set()
        for each in sockets:
            if each.cookie in self._bytes or f"socket:[{each.inode}]" in files:
                self._bytes[each.cookie] = each.both_ways_bytes
            else:
                self._of_clients.add(each.cookie)
        return sum(self._bytes.values())
