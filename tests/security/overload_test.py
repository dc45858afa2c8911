"""Whatever other clients do, a good client is served and the memory is bounded. Latencies are only printed."""
import contextlib
import pathlib
import select
import time
import unittest

from harness.resp import encode
from harness.workers import in_background
from support import KIB, MIB
from support.attack import LARGE_VALUE, OPTIONS, AttackTest


class OverloadTest(AttackTest):

    def fill_memory_with_incomplete_puts(self, node):
        """Returns the first refusal."""
        for _ in range(200):
            client = self.enterContext(node.http())
            answer = client.announce_put("/db/slow", MIB)
            if answer.status != 100:
                return answer
            client.try_send(LARGE_VALUE[:-1])
        self.fail("The node has accepted 200 MiB of incomplete bodies")

    def test_large_body_is_refused_before_it_is_sent(self):
        node = self.start(*OPTIONS)
        with self.under_attack(node):
            refusal = self.fill_memory_with_incomplete_puts(node)
            self.assertEqual(refusal.refusal(), (503, "overloaded"))
            self.assertEqual(refusal.fields["Retry-After"], "1")
            self.assertEqual(node.request("PUT", "/db/small", b"x" * 15 * KIB).status, 200)

    def test_slow_senders_give_way(self):
        node = self.start(*OPTIONS)

        def puts_large_value():
            with node.http() as client:
                return (client.announce_put("/db/large", MIB).status == 100 and client.try_send(LARGE_VALUE)
                        and client.read().status == 200)

        with self.under_attack(node):
            self.fill_memory_with_incomplete_puts(node)
            self.wait_for("a large value is accepted", puts_large_value)
        self.servers.wait_for_log(node, "access refused (too_slow)")

    def test_the_kernel_keeps_little_for_a_client_that_does_not_read(self):
        node = self.start(*OPTIONS)
        node.request("PUT", "/db/large", LARGE_VALUE)
        with node.redis() as client:
            client.try_send(encode("GET", "large") * 8)
            ports = [f":{port:04X}" for port in (client.socket.getpeername()[1], client.socket.getsockname()[1])]

            def unsent_bytes():
                rows = [line.split() for name in ("tcp", "tcp6") if (table := pathlib.Path("/proc/net", name)).exists()
                        for line in table.read_text(encoding="ascii").splitlines()]
                return sum(int(row[4][:8], 16) for row in rows if [row[1][-5:], row[2][-5:]] == ports)

            self.wait_for("the answers wait", lambda: unsent_bytes() > 0)
            node.request("GET", "/db/large")
            self.assertLess(unsent_bytes(), 512 * KIB)

    def test_incomplete_redis_commands(self):
        node = self.start(*OPTIONS)
        command = encode("SET", "key", LARGE_VALUE)[:-3]
        with self.under_attack(node), contextlib.ExitStack() as stack:
            clients = {client.socket: client for client in (stack.enter_context(node.redis()) for _ in range(200))}
            for client in clients.values():
                client.try_send(command)
            self.wait_for("most commands are refused", lambda: len(select.select(clients, [], [], 0)[0]) > 100)
            replies = [clients[ended].read_to_end() for ended in select.select(clients, [], [], 0)[0]]
            self.assertEqual({reply.split()[0] for reply in replies if reply}, {b"-TRYAGAIN"})
        self.wait_until_memory_is_returned(node)

    def test_endless_bodies_and_heads(self):
        node = self.start(*OPTIONS, "--max-batch-bytes=4M")
        head = b" HTTP/1.1\r\nHost: localhost\r\n"
        chunked = head + b"Transfer-Encoding: chunked\r\n\r\n"
        attacks = ((b"PUT /kv/key" + chunked, b"1\r\nx\r\n", 413),
                   (b"POST /batch" + chunked, b"400\r\n" + b"x" * KIB + b"\r\n", 413),
                   (b"PUT /kv/key" + chunked + b"1;", b"x", 413),
                   (b"PUT /kv/key" + chunked + b"0\r\n", b"X: y\r\n", 431),
                   (b"GET /kv/key" + head, b"X: y\r\n", 431),
                   (b"GET /kv/key" + head + b"X:", b" ", 431),
                   (b"GET /kv/", b"x", 414))
        with self.under_attack(node):
            for beginning, filler, status in attacks:
                with self.subTest(beginning), node.http() as client:
                    client.send(beginning)
                    for piece in [filler * (MIB // len(filler))] * 128:
                        client.try_send(piece)
                    self.assertEqual(client.read().status, status)

    def test_ten_thousand_connections(self):
        count = min(10000, self.most_descriptors * 2 // 3)
        node = self.start(*OPTIONS, f"--max-connections={count + 100}")
        self.report(f"{count} connections")
        with self.under_attack(node, memory_mib=200):
            clients = [self.enterContext(node.http()) for _ in range(count)]
            for client in clients:
                client.send(client.encode("POST", "/kv/counter?add=1"))
            self.assertCountEqual((int(client.read().body) for client in clients), range(1, count + 1))

    def test_giant_pipeline(self):
        node = self.start(*OPTIONS)
        count = 1_000_000
        pipeline = encode("SET", "key", "x" * 100) * count
        with self.under_attack(node), node.redis() as client, in_background(client.send, pipeline):
            self.assertEqual(client.stream.read(5 * count).count(b"+OK\r\n"), count)

    def test_small_exec_that_makes_large_values(self):
        node = self.start(*OPTIONS)
        commands = [("SETBIT", f"day{number}", 8_000_000, 1) for number in range(1000)]
        with self.assert_memory_grows_less(node, 512), node.redis() as client:
            replies = client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]
            self.assertRegex(str(replies[0]), "ERR the command was not carried out.*128 MiB")
            self.assertEqual(client.call("DBSIZE"), 0)
            self.assertEqual(client.pipeline([("MULTI",), *commands[:50], ("EXEC",)])[-1], [0] * 50)

    def test_small_exec_that_makes_large_copies_in_the_server(self):
        node = self.start(*OPTIONS)
        commands = [command for number in range(1000)
                    for command in (("INCRBYFLOAT", f"day{number}", 1), ("SETBIT", f"day{number}", 8_000_000, 1))]
        with self.assert_memory_grows_less(node, 512), node.redis() as client:
            replies = client.pipeline([("MULTI",), *commands, ("EXEC",)])[-1]
            self.assertRegex(str(replies), "ERR the command was not carried out")
            self.assertEqual(client.call("DBSIZE"), 0)

    def test_pipelines_on_a_hot_key_cost_no_lease(self):
        lease_seconds, depth = 4, 100
        cluster = self.start_cluster(3, *OPTIONS, f"--lease={lease_seconds * 1000}")
        clients = [self.enterContext(node.redis()) for node in cluster for _ in range(16)]
        pipeline = encode("SET", "hot", "value") * depth
        with self.under_attack(cluster[0]):
            end = time.monotonic() + lease_seconds + 1  # the nodes must renew their leases under the load
            for client in clients:
                client.send(pipeline)
            while time.monotonic() < end:
                for client in clients:
                    client.send(pipeline)  # one pipeline is always unanswered
                    self.assertEqual(client.stream.read(5 * depth), b"+OK\r\n" * depth)
        for node in cluster:
            self.assertNotIn("holds no lease any more", node.log())
            self.assertEqual(node.metric("dhtd_lease_held"), 1)


if __name__ == "__main__":
    unittest.main()
