"""dht import: the commands that its errors advise do what they promise."""
import re
import shlex
import subprocess
import unittest

from tool_case import BAD_FILE, DHT, REFUSED, ToolTest, address


class AdviceTest(ToolTest):

    def test_the_advised_command_imports_a_compressed_file(self):
        node = self.node()
        path = self.directory / "entries"
        for packer in (["gzip"], ["zstd"], ["xz"], ["bzip2"], ["bzip2", "-1"]):
            key = "".join(packer)
            path.write_bytes(subprocess.check_output(packer, input=f"key,value\n{key},1\n".encode()))
            refusal = self.begin(node, "import", str(path)).stderr.read().decode()
            command = re.search(r"Unpack it: (.*dht import -)", refusal)
            self.assertTrue(command, refusal)
            script = command[1].replace("FILE", str(path)).replace("| dht", f"| {DHT} -s {address(node)}")
            subprocess.run(["sh", "-c", script], check=True, capture_output=True)
            self.assertEqual(self.dht(node, "get", key), b"1")

    def test_check_says_what_the_import_would_refuse(self):
        node = self.node()
        path = self.directory / "entries"
        for row, code in (("a,1,1798500000000", BAD_FILE), ("k" * 65537 + ",1,", REFUSED), ("a,1,0.00001", 0)):
            path.write_text(f"key,value,ttl\n{row}\n", encoding="utf-8")
            self.dht(node, "import", "--check", str(path), code=code)
            self.dht(node, "import", str(path), code=code)
        path.write_text(f"key,value\nlarge,{'v' * (1 << 21)}\n", encoding="utf-8")
        self.dht(node, "import", "--check", str(path), says="--max-value-bytes 2097152")
        self.dht(self.node("--max-value-bytes=2097152"), "import", str(path))

    def test_the_advised_command_imports_each_record(self):
        node = self.node()
        for name, text, options, keys in (
                ("mongo", '{"_id":{"$oid":"65a1"}}\n{"_id":{"$oid":"65a2"}}\n', "", "65a1 65a2"),
                ("plans", "id,name,plan\n1,anna,a\n1,bert,a\n", "", "anna bert"),
                ("-size", "-short,id,size\na,1,1\nb,1,1\n", "", "a b"),
                ("notes", "id\tnote\tby\n1\tx\\ny\ta\n2\t\\N\tb\n", "--format=copy", "1 2")):
            with self.subTest(name):
                path = self.directory / name
                path.write_text(text, encoding="utf-8")
                refusal = self.begin(node, "import", str(path), *options.split()).stderr.read().decode()
                self.dht(node, *shlex.split(re.search(r"^  dht (.*)", refusal, re.MULTILINE)[1]))
                listed = self.dht(node, "ls", "--sort", "--", f"{name}:").decode()
                self.assertEqual(listed.split(), [f"{name}:{key}" for key in keys.split()])

    def test_the_advised_titles_import_a_series_or_a_file_without_titles(self):
        node = self.node()
        rows = "anna,12\nbert,7\n"
        for text, advice in ((",score\n" + rows, "replace its titles by key and value"), (rows, "with key and value")):
            self.dht(node, "import", "-", stdin=text.encode(), code=BAD_FILE, says=advice)
        self.dht(node, "import", "-", stdin=f"key,value\n{rows}".encode())
        self.assertEqual(self.entries(node), {b"anna\t12", b"bert\t7"})

    def test_the_advised_title_row_keeps_a_first_entry_without_a_value(self):
        node = self.node()
        rows = b"alice,\nbob,42\n"
        self.dht(node, "import", "-", stdin=rows, code=BAD_FILE, says="first entry, which may be in an earlier line")
        self.dht(node, "import", "-", stdin=b"key,value\n" + rows)
        self.assertEqual(self.entries(node), {b"alice\t", b"bob\t42"})

    def test_the_advised_format_imports_wrapped_entries(self):
        node = self.node()
        path = self.directory / "entries"
        path.write_text('{"items":[{"key":"a","value":"1"}]}', encoding="utf-8")
        self.dht(node, "import", "--check", str(path), code=BAD_FILE, says="use --format entries")
        self.dht(node, "import", "--format", "entries", str(path))
        self.assertEqual(self.entries(node), {b"a\t1"})


if __name__ == "__main__":
    unittest.main()
