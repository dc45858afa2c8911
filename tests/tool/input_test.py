"""Requests and files as generated clients and other tools write them."""
import json
import unittest

from tool_case import BAD_FILE, ToolTest


class InputTest(ToolTest):

    def test_batches(self):
        node = self.node()
        version = json.loads(node.request("POST", "/batch", '{"op":"get","key":"a"}').body)["version"]
        put = json.dumps({"op": "put", "key": "a", "value": "1", "if_version": version})
        self.assertEqual(node.request("POST", "/batch", f" [\n{put}\n]").status, 400)
        self.assertEqual([json.loads(node.request("POST", "/batch", put).body)["status"] for _ in "12"], [201, 412])

    def test_parameters_and_tags(self):
        node = self.node()
        tag = node.request("PUT", "/kv/k?ttl=2.5e%2B06", "v").fields["Etag"]
        self.assertEqual(node.get("/kv/k?fields=false&members=false"), b"v")
        self.assertEqual(node.request("PUT", "/kv/h?field=f&keep-ttl=false", "w").status, 201)
        self.assertEqual(node.get("/kv/h?field=f&fields=false&members=false"), b"w")
        for target in ("/kv/k", "/kv/?key=k&wait=0.01"):
            answer = node.request("GET", target, fields={"If-None-Match": tag})
            self.assertEqual(answer.status, 304)
            self.assertAlmostEqual(float(answer.fields["Dht-Ttl"]), 2.5e6, delta=1000)
        answer = node.request("PUT", "/kv/k", "w", fields={"If-Match": "W/" + tag})
        self.assertEqual(answer.status, 412)
        self.assertIn(b"compressing proxy", answer.body)

    def test_tables(self):
        node = self.node()
        self.dht(node, "import", "-", stdin=b'key\tvalue\na\t"hello"\n', says="removed, first in line 2")
        self.dht(node, "import", "-", stdin=b"id,value\nEUR,Euro\n", code=BAD_FILE, says="rename two")


if __name__ == "__main__":
    unittest.main()
