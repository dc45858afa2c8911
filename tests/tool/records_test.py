"""dht import --key-field: tables and JSON records, from the first error to what clients read."""
import json
import re
import shlex
import unittest

from tool_case import BAD_FILE, BAD_USAGE, REFUSED, ToolTest

RECORDS = [{"id": "007", "name": "Müller, \"Jo\"", "note": "two\nlines"}, {"id": "8", "name": "1e5", "note": ""}]
TABLE = 'id;name;note\r\n007;"Müller, ""Jo""";"two\nlines"\r\n8;1e5;\r\n'
FILES = {"my table.csv": TABLE.encode("utf-16"), "array.json": json.dumps(RECORDS, indent=2).encode(),
         "lines.jsonl": "\n".join(map(json.dumps, RECORDS)).encode()}


class RecordsTest(ToolTest):

    def test_the_advised_command_stores_json(self):
        node = self.node()
        for name, content in FILES.items():
            path = self.directory / name
            path.write_bytes(content)
            refusal = self.begin(node, "import", str(path)).stderr.read().decode()
            self.assertIn("'id', 'name' and 'note'", refusal)
            self.dht(node, *shlex.split(re.search(r"^  dht (.*)", refusal, re.MULTILINE)[1]), says="Imported 2 of 2")
            for record in RECORDS:
                self.assertEqual(json.loads(self.dht(node, "get", f"{path.stem}:{record['id']}")), record)

    def test_redis_clients_read_and_change_the_hashes(self):
        node = self.node()
        command = ("import", "-", "--key-field", "id", "--key-prefix", "user:", "--as", "hash")
        for content in FILES.values():
            self.dht(node, *command, stdin=content)  # all three files give the same values
        with node.redis() as redis:
            for record in RECORDS:
                expected = [text.encode() for field in record.items() for text in field]
                self.assertEqual(redis.call("HGETALL", f"user:{record['id']}"), expected)
            self.assertEqual(redis.call("HSET", "user:8", "name", "Ann"), 0)
            self.dht(node, *command, stdin=TABLE.encode(), code=REFUSED, says="'user:8'")
            self.dht(node, *command, "--if", "always", stdin=TABLE.encode())
            self.assertEqual(redis.call("HGET", "user:8", "name"), b"1e5")

    def test_a_bad_key_in_the_last_line_writes_nothing(self):
        node = self.node()
        table = "id,name\n" + "".join(f"{number},x\n" for number in range(30_000))
        for last, says in (("5,y", "line 30002 has the key '5' a second time, after line 7"),
                           (",y", "line 30002 has an empty key")):
            self.dht(node, "import", "-", "--key-field=id", stdin=(table + last).encode(), code=BAD_FILE, says=says)
        self.assertEqual(self.entries(node), set())

    def test_options_that_do_not_fit_are_refused(self):
        node = self.node()
        for options, says in (("--key-field=id --prefix=1", "use --key-prefix"),
                              ("--key-field=id --db=1", "database 0"),
                              ("--key-field=id --format=etcd", "csv, tsv or copy"), ("--key-prefix=a", "--key-field"),
                              ("--as=hash", "--key-field")):
            self.dht(node, "import", "-", *options.split(), code=BAD_USAGE, says=says)


if __name__ == "__main__":
    unittest.main()
