"""Short commands that have cost other servers much memory or time."""
import unittest

from harness.resp import encode
from support.case import NodeTest


class RedisAttacksTest(NodeTest):

    def test_impossible_lengths_end_the_connection(self):
        node = self.start()
        for data in (b"*2147483647\r\n", b"*18446744073709551617\r\n", b"*1\r\n$9223372036854775807\r\n",
                     b"*1\r\n$-2\r\n", b"*1\r\n" * 10000, b"*" + b"1" * 100000):
            with self.subTest(data[:30]), node.redis() as client:
                client.try_send(data)
                self.assertRegex(client.read_to_end(), b"^-ERR Protocol error")

    def test_announced_arrays_take_no_memory(self):
        node = self.start()
        with self.assert_memory_grows_less(node, 16):
            for _ in range(200):
                client = self.enterContext(node.redis())
                client.send(encode("PING") + b"*1000000\r\n$4\r\nMGET\r\n")
                self.assertEqual(client.read(), "PONG")

    def test_patterns_do_not_blow_up(self):
        """A matcher that backtracks needs years for these patterns (CVE-2022-36021), or all stack (CVE-2024-31228)."""
        key = b"a" * 10000
        with self.start().redis() as client:
            client.call("SET", key, "value")
            for pattern in ("a*" * 100, "*?" * 100, "*[a-z]" * 100, "*" * 200000):
                self.assertEqual(client.call("KEYS", pattern + "a"), [key])
                self.assertEqual(client.call("KEYS", pattern + "!"), [])
                self.assertEqual(client.call("SCAN", 0, "MATCH", pattern + "!", "COUNT", 1000)[1], [])
                self.assertEqual(client.call("CONFIG", "GET", pattern + "!"), [])
            self.assertIn("too long", client.call("KEYS", "*a" * 100000).text)


if __name__ == "__main__":
    unittest.main()
