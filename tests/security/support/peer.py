"""Poses as a node. Its proofs are valid only without TLS. The format is in libdht/doc/internals/wire_format.md."""
import contextlib
import hmac
import struct

from harness import crc32c
from harness.clients import CONNECTION_ENDED, HttpClient

HELLO, CONFIRM, PROOF, CALL, ANSWER = 0xFF01, 0xFF03, 0xFF04, 32, 33
ACCEPTED, NEEDS_SECRET, ONLY_LOOPBACK = 0, 5, 7
_NODE_ID = 42
# The protocol version of a new cluster. A node refuses an older one before it asks for a proof.
_VERSION = 7
# Three fields of tag, length and bytes: the id, the kind, and the caller.
_CALL_OF_KIND_HELLO = bytes([1, 1, 1] + [2, 1, 1] + [3, 3, 1, 1, _NODE_ID])


def _with_length(data):
    return struct.pack("<I", len(data)) + data


class Peer(HttpClient):
    """Goes through the handshake up to the proof, and ignores a refusal."""

    def __init__(self, node, claims_secret=True, is_later_version=False, **options):
        super().__init__(**node.client_options(token=None, **options))
        answer = self.request("GET", "/dht/peer", fields={"Connection": "Upgrade", "Upgrade": "dht/1"})
        assert answer.status == 101, answer
        control_lane, anybody, port, nonce = 0, 0, 1, int(claims_secret)
        newest, later_fields = (1000, b"later fields") if is_later_version else (_VERSION, b"")
        self._hello = (struct.pack("<HHBQQQQH", newest, _VERSION, control_lane, _NODE_ID, *[anybody] * 3, port)
                       + _with_length(b"127.0.0.1") + struct.pack("<Q", nonce) + later_fields)
        self.send_frame(HELLO, self._hello)
        _, self._reply = self.read_frame()
        _, self.verdict, _, _, number = struct.unpack_from("<HBQQ8s", self._reply)
        self.send_frame(CONFIRM, number)

    def proof(self, secret, side=b"dht opener"):
        message = b"".join(map(_with_length, (side, self._hello, self._reply, b"")))
        return hmac.digest(secret.encode(), message, "sha256")

    def send_frame(self, frame_type, payload):
        length, rest = struct.pack("<I", len(payload)), struct.pack("<HBB", frame_type, 0, 0) + payload
        self.try_send(length + struct.pack("<I", crc32c(length + rest)) + rest)

    def read_frame(self):
        head = self.stream.read(12)
        if not head:
            raise ConnectionError("The node has ended the connection")
        length, _, frame_type = struct.unpack_from("<IIH", head)
        return frame_type, self.stream.read(length)

    def ask_for_map(self):
        """Returns the encoded answer, or None if the node ends the connection."""
        self.send_frame(CALL, _CALL_OF_KIND_HELLO)
        with contextlib.suppress(*CONNECTION_ENDED):
            while True:
                frame_type, payload = self.read_frame()
                if frame_type == ANSWER:
                    return payload
        return None
