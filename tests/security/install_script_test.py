"""The install.sh of dhtd make-cluster, with its paths below a temporary folder and stand-ins for root's commands.

tests/package/cluster.sh runs it with the real package and systemd.
"""
import os
import pathlib
import random
import re
import subprocess
import unittest

from harness import PATIENCE
from support import DHTD
from support.case import NodeTest

PATH_OPTIONS = {"data-dir": "var/lib/dhtd", "member-file": "var/lib/dhtd-member/member", "tokens": "etc/dhtd/tokens",
                "cluster-secret-file": "etc/dhtd/secret", "tls-certificate": "etc/dhtd/certificate.pem",
                "tls-key": "etc/dhtd/key.pem", "tls-authority": "etc/dhtd/authority.pem"}
RUN_DHTD = f'exec "{pathlib.Path(DHTD).resolve()}" "$@"'


class InstallScriptTest(NodeTest):

    def setUp(self):
        super().setUp()
        subprocess.run([DHTD, "make-cluster", self.directory / "site", "a", "b", "c"], check=True, capture_output=True)
        self.folder, self.root = self.directory / "site/a", self.directory / "root"
        self.original = (self.folder / "dhtd.conf").read_text()
        for name in ("bin", "etc", "var/lib/dhtd"):
            (self.root / name).mkdir(parents=True)
        script = self.folder / "install.sh"
        text = script.read_text().replace("-g dhtd", "")
        script.write_text(re.sub(r"/etc/dhtd|/var/lib/", rf"{self.root}\g<0>", text))

    def install(self, config, exit_code=0):
        """Returns the output. A refusal must change nothing."""
        for name, body in {"id": "echo 0", "getent": ":", "systemctl": ":", "dhtd": RUN_DHTD}.items():
            (self.root / "bin" / name).write_text(f"#!/bin/sh\n{body}\n")
            (self.root / "bin" / name).chmod(0o755)
        (self.folder / "dhtd.conf").write_bytes(config if isinstance(config, bytes) else config.encode())
        before = self.installed_files()
        done = subprocess.run(["sh", self.folder / "install.sh"], env={"PATH": f"{self.root}/bin:{os.environ['PATH']}"},
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, errors="replace",
                              timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, exit_code, f"{done.stdout}\n{config!r}")
        if exit_code:
            self.assertIn("Nothing was changed", done.stdout)
            self.assertEqual(self.installed_files(), before)
        return done.stdout

    def installed_files(self):
        return {path: path.read_bytes() for path in (self.root / "etc").rglob("*") if path.is_file()}

    def require_service_paths(self):
        lines = (self.root / "etc/dhtd.conf").read_bytes().decode().split("\n")
        for option, path in PATH_OPTIONS.items():
            self.assertIn(f"{option} = {self.root}/{path}", lines)

    def give_data(self):
        (self.root / "var/lib/dhtd/format").write_text("")

    def test_each_way_to_write_the_file_installs_the_same_node(self):
        chance = random.Random(1)

        def respell(line):
            option = chance.choice([line[1], line[1].upper(), line[1].replace("-", "_"), f"  {line[1]}"])
            value = line[2].replace("./", chance.choice(["./", "", ".//"]))
            quote = chance.choice(["", "'", '"'])
            equals, rest = chance.choice([" = ", "=", "   =  "]), chance.choice(["", " ", " # x"])
            return f"{option}{equals}{quote}{value}{quote}{rest}"

        for encoding in ("utf-8", "utf-8-sig", "utf-16"):
            for line_end in ("\n", "\r\n", "\r"):
                text = re.sub(r"^([\w-]+) = (.*)", respell, self.original, flags=re.M).replace("\n", line_end)
                self.assertIn("Installed node a.", self.install(text.encode(encoding)))
                self.require_service_paths()
                self.give_data()
        subprocess.run([DHTD, "--config", self.root / "etc/dhtd.conf", "--check"], check=True, capture_output=True)

    def test_the_check_sees_what_the_service_will_see(self):
        (self.folder / "mine").write_bytes((self.folder / "tokens").read_bytes())
        self.assertRegex(self.install(self.original.replace("./tokens", "mine"), exit_code=1),
                         r"line \d+: tokens is 'mine'")
        absolute = self.original.replace("./key.pem", f'"{self.root}/etc/dhtd/key.pem"')
        self.install(absolute)
        (self.folder / "key.pem").write_text("damaged")
        self.assertIn("key.pem", self.install(absolute, exit_code=1))

    def test_a_path_that_the_service_may_not_use_gets_a_warning(self):
        self.assertNotIn("Warning", self.install(self.original.replace("./data", f"{self.root}/var/lib/dhtd/")))
        output = self.install(self.original.replace("./data", "/mnt/ssd").replace("./member", "/srv/member"))
        self.assertRegex(output, r"(?s)data-dir has no effect.*unable to write this member-file")
        self.assertIn("\nmember-file = /srv/member\n", (self.root / "etc/dhtd.conf").read_text())

    def test_only_another_name_or_secret_is_another_node(self):
        secret = self.folder / "secret"
        secret.write_bytes(secret.read_bytes() + b"\r\n")
        self.assertIn("in quotes", self.install(self.original.replace("name = a", "name = node #1"), exit_code=1))
        self.assertIn("node #1", self.install(self.original.replace("name = a", 'name = "node #1"')))
        self.give_data()
        self.assertIn("another name", self.install(self.original.replace("name = a", "name = 'node #2'"), exit_code=1))
        same = self.original.replace("name = a", "NAME='node #1' # mine")
        secret.write_bytes(b"\xef\xbb\xbf" + secret.read_bytes().replace(b"\n", b"\r\n", 1))
        self.install(same)
        secret.write_bytes(b"x" * 40 + b"\r\n\r\n")
        self.assertIn("another name", self.install(same, exit_code=1))

    def test_an_empty_file_is_refused(self):
        self.assertIn("empty or cut off", self.install("", exit_code=1))

    def test_a_script_with_other_line_ends_says_so(self):
        script = self.folder / "install.sh"
        script.write_bytes(script.read_bytes().replace(b"\n", b"\r\n"))
        self.assertIn("LF line ends", self.install(self.original, exit_code=1))


if __name__ == "__main__":
    unittest.main()
