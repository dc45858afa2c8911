"""Requests and files as generated clients and other tools write them."""
import json
import unittest

from tool_case import BAD_FILE, ToolTest

# The output of etcdctl, up to its entries.
ETCD = '{"header":{"cluster_id":1},"kvs":'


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

    def test_the_requests_of_one_key_keep_their_order_in_a_pipeline(self):
        nodes = self.cluster(3)
        requests, expected = [], []
        for number in range(30):
            key, value = f"key-{number % 10}", str(number).encode()
            requests += [("PUT", f"/db/{key}", value), ("GET", f"/kv/{key}"), ("DELETE", f"/kv/{key}"),
                         ("GET", f"/db/{key}")]
            expected += [(200, value), (200, b"")]
        requests += [("PUT", "/kv/last", b"1"), ("GET", "/kv?prefix=last")]
        for node in nodes:
            with node.http() as client:
                client.send(b"".join(client.encode(*request) for request in requests))
                *answers, _, listing = [client.read() for _ in requests]
            self.assertEqual([(read.status, read.body) for read in answers[1::2]], expected)
            self.assertEqual(listing.json_lines()[0]["key"], "last")
            self.dht(node, "del", "last")

    def test_an_incomplete_or_ambiguous_file_is_refused_until_an_option_explains_it(self):
        node = self.node()
        for text, says, option, entry in (
                ('{"key":"a","value":"1"}\n{"next":"7"}', "further pages", "--partial", b"a\t1"),
                (ETCD + '[{"key":"YQ==","value":"MQ=="}],"more":true}', "more keys", "--partial", b"a\t1"),
                ('{"key":"a","value":"aGk="}', "look like base64", "--format=entries", b"a\taGk="),
                ('{"key":"a","value":"aGk="}', "look like base64", "--format=consul", b"a\thi"),
                ('key\tvalue\na\t"x"\n', "--format tsv", "--format=tsv", b'a\t"x"'),
                ('key\tvalue\na\t"x"\n', "--format csv", "--format=csv", b"a\tx"),
                ("key,value\na,aGk=\n", "look like base64", "--format=entries", b"a\taGk="),
                ('[{"key":"a","flags":0,"value":"test"}]', "decoded already", "--format=entries", b"a\ttest"),
                ('{"a":[1]}', "--format object", "--format=object", b"a\t[1]")):
            with self.subTest(text=text, option=option):
                self.dht(node, "import", "-", stdin=text.encode(), code=BAD_FILE, says=says)
                self.assertEqual(self.entries(node), set())
                self.dht(node, "import", "-", option, stdin=text.encode())
                self.assertEqual(self.entries(node), {entry})
                self.dht(node, "del", "a")

    def test_a_doubtful_expiry_is_refused_before_the_first_write(self):
        node = self.node()
        for text, says in (("key\tvalue\tttl\na\t1\t\nb\t2\t86.400\n", "may separate thousands"),
                           ("key,value,ttl\na,1,\nb,2,1798500000\n", "If it is a date"),
                           (ETCD + '[{"key":"YQ==","value":"MQ=="},{"key":"Yg==","value":"Mg==","lease":7}]}',
                            "has a lease")):
            self.dht(node, "import", "-", stdin=text.encode(), code=BAD_FILE, says=says)
        self.assertEqual(self.entries(node), set())

    def test_tables(self):
        node = self.node()
        self.dht(node, "import", "-", stdin=b'key\tvalue\na\t"hello"\n', code=BAD_FILE, says="line 2 has quotes")
        self.dht(node, "import", "-", stdin=b"id,value\nEUR,Euro\n", code=BAD_FILE, says="rename two")


if __name__ == "__main__":
    unittest.main()
