"""dht import: the commands that its errors advise do what they promise."""
import re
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

    def test_the_advised_format_imports_wrapped_entries(self):
        node = self.node()
        path = self.directory / "entries"
        path.write_text('{"items":[{"key":"a","value":"1"}]}', encoding="utf-8")
        self.dht(node, "import", "--check", str(path), code=BAD_FILE, says="use --format entries")
        self.dht(node, "import", "--format", "entries", str(path))
        self.assertEqual(self.entries(node), {b"a\t1"})


if __name__ == "__main__":
    unittest.main()
