"""Clients ask for large answers and never read them. A good client is served, and the memory is bounded."""
import contextlib
import json
import socket
import time
import unittest

from harness.resp import encode
from support.attack import LARGE_VALUE, OPTIONS, AttackTest


class LocalAnswersTest(AttackTest):
    node_count = 1

    def wait_until_idle(self, node):
        def is_idle():
            before = node.metric("process_cpu_seconds_total")
            time.sleep(0.3)
            return node.metric("process_cpu_seconds_total") < before + 0.1

        self.wait_for("the node has produced all answers that it can", is_idle)

    def check_unread_answers(self, request):
        node, *_ = self.start_cluster(self.node_count, *OPTIONS)
        keys = [f"large-{number}" for number in range(8)]
        for key in keys:
            self.assertEqual(node.request("PUT", f"/db/{key}", LARGE_VALUE).status, 200)
        # Twice the limit, one answer for each of the 64 turns of a step, and the slack of growing buffers.
        with self.under_attack(node, memory_mib=220), contextlib.ExitStack() as stack:
            clients = [stack.enter_context(node.http()) for _ in range(150)]
            for client in clients:
                client.send(request(client, keys * 3))
            for client in clients:
                with contextlib.suppress(ConnectionError):
                    client.socket.recv(1, socket.MSG_PEEK)
            self.wait_until_idle(node)
        self.wait_until_memory_is_returned(node)

    def test_http_answers(self):
        self.check_unread_answers(lambda client, keys: b"".join(client.encode("GET", f"/kv/{key}") for key in keys))

    def test_listings(self):
        self.check_unread_answers(lambda client, _: client.encode("GET", "/kv?values"))

    def test_batches(self):
        self.check_unread_answers(lambda client, keys: client.encode(
            "POST", "/batch", "\n".join(json.dumps({"op": "get", "key": key}) for key in keys).encode()))

    def test_redis_replies(self):
        self.check_unread_answers(lambda _, keys: b"".join(encode("GET", key) for key in keys))

    def test_mget_replies(self):
        self.check_unread_answers(lambda _, keys: encode("MGET", *keys[:8]))


class ForwardedAnswersTest(LocalAnswersTest):
    node_count = 3


if __name__ == "__main__":
    unittest.main()
