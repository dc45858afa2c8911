"""The make-* commands, and credentials with which a node refuses to start."""
import hashlib
import shlex
import subprocess
import unittest

from support import DHTD
from support.case import NodeTest
from support.credentials import run
from harness import PATIENCE


class CommandLineTest(NodeTest):

    def dhtd(self, arguments, exit_code=0, stdout=subprocess.PIPE):
        done = subprocess.run([DHTD, *shlex.split(arguments)], cwd=self.directory, stdout=stdout, umask=0,
                              stderr=subprocess.PIPE, text=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, exit_code, done.stderr)
        return done

    def files(self):
        return {path: path.is_file() and path.read_bytes() for path in self.directory.rglob("*")}

    def private_text(self, name):
        path = self.directory / name
        self.assertEqual(path.stat().st_mode & 0o777, 0o600)
        return path.read_text()

    def check_refused(self, arguments, message, exit_code=1):
        with self.subTest(arguments):
            before = self.files()
            done = self.dhtd(arguments, exit_code)
            self.assertIn(message, done.stderr)
            self.assertEqual(done.stdout, "")
            self.assertEqual(self.files(), before)

    def test_make_token_stores_only_the_hash(self):
        tokens = [self.dhtd(f"make-token tokens {words}").stdout.strip() for words in ("a read", "b write shop/")]
        first, second = (hashlib.sha256(token.encode()).hexdigest() for token in tokens)
        self.assertRegex(tokens[0], "^dht_[0-9a-f]{64}$")
        self.assertEqual(self.private_text("tokens"), f"a read * {first}\nb write shop/ {second}\n")

    def test_an_option_without_a_value_does_not_take_the_next_one(self):
        self.check_refused("--zone= --help", "'--zone=' has no value", exit_code=2)

    def test_a_flag_may_end_with_an_equals_sign(self):
        self.assertRegex(self.dhtd("--lua= --version").stdout, "^dhtd ")

    def test_an_empty_value_does_not_turn_security_off(self):
        self.check_refused("--insecure= --version", "'--insecure=' has no value", exit_code=2)

    def test_make_token_warns(self):
        for words, warning in (("operate shop/", "^$"), ("Observe", "^$"),
                               ("write '\"shop/\"'", "begins with a quote"), ("operate", "^$"), ("write shop/", "^$")):
            with self.subTest(words):
                done = self.dhtd(f"make-token tokens a {words}")
                self.assertRegex(done.stderr, warning)
                self.assertIn(hashlib.sha256(done.stdout.strip().encode()).hexdigest(), self.private_text("tokens"))

    def test_a_node_warns_of_a_prefix_in_quotes(self):
        self.dhtd("make-token tokens shop write '\"shop/\"'")
        node = self.launch(f"--tokens={self.directory / 'tokens'}")
        self.servers.wait_for_log(node, 'token "shop" begins with a quote')

    def test_make_token_refuses(self):
        self.dhtd("make-token tokens a read")
        self.check_refused("make-token tokens b root", "read, observe, write or operate")
        self.check_refused("make-token tokens b read shop*", "wildcards are not allowed")
        self.check_refused("make-token tokens 'b\nc' read", "no blanks")
        self.check_refused("make-token tokens '#b' read", "must not begin with #")
        self.check_refused("make-token missing/tokens b read", "cannot be written")
        for arguments in ("make-token tokens b", "make-token tokens b read ''", "make-tokens"):
            self.check_refused(arguments, "Usage", exit_code=2)

    def test_make_token_fails_if_it_cannot_print_the_token(self):
        with open("/dev/full", "wb") as full_disk:
            self.dhtd("make-token tokens a read", exit_code=1, stdout=full_disk)

    def test_make_secret_adds_at_most_two(self):
        for _ in range(2):
            self.assertEqual(self.dhtd("make-secret secret").stdout, "")
        self.assertRegex(self.private_text("secret"), r"\A([0-9a-f]{64}\n){2}\Z")
        self.assertNotEqual(*self.private_text("secret").split())
        self.check_refused("make-secret secret", "two secrets already")

    def test_make_certificate(self):
        self.dhtd("make-certificate tls node.example 10.1.2.3")
        self.assertIn("PRIVATE KEY", self.private_text("tls/key.pem"))
        for name, address in (("localhost", "127.0.0.1"), ("node.example", "10.1.2.3")):
            run("openssl", "verify", "-x509_strict", "-purpose", "sslserver", "-verify_hostname", name, "-verify_ip",
                address, "-CAfile", self.directory / "tls/authority.pem", self.directory / "tls/certificate.pem")
        self.check_refused("make-certificate tls", "exists already")
        self.check_refused("make-certificate other a,DNS:b", "neither a host name nor an IP address")

    def test_node_does_not_start_half_protected(self):
        for command in ("make-certificate a", "make-certificate b", "make-token tokens a read"):
            self.dhtd(command)
        (self.directory / "short").write_text("password\n")
        for options, message, exit_code in (
                ("--tokens missing", "cannot be read", 1),
                ("--tokens short", "line 1", 1),
                ("--cluster-secret-file short", "at least", 1),
                ("--tls-certificate a/certificate.pem --tls-key b/key.pem", "does not belong", 1),
                ("--tokens ''", "empty", 2),
                ("--tokens tokens --insecure", "protects nothing", 2),
                ("--tokens tokens --join localhost:1", "needs --cluster-secret-file", 2),
                ("--tls required", "--tls-certificate and --tls-key", 2)):
            self.check_refused(f"--port 0 {options}", message, exit_code)


if __name__ == "__main__":
    unittest.main()
