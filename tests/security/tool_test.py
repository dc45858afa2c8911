"""The command `dht` with tokens and TLS."""
import os
import subprocess
import unittest

from support import DHTD
from support.case import NodeTest
from support.credentials import Authority, Certificate, Tokens

DHT = DHTD.parents[1] / "dht/dht"
REFUSED = 5


class Tool(NodeTest):

    def test_tokens_and_tls(self):
        tokens, authority = self.new(Tokens), self.new(Authority)
        shop = tokens.add("shop", "read", "shop/")
        node = self.start(tokens, self.new(Certificate, authority))

        def dht(token, *arguments, code=0, trusted=authority):
            variables = {"DHT_SERVER": node.address, "DHT_TOKEN": token, "DHT_TLS_AUTHORITY": str(trusted.path)}
            done = subprocess.run([DHT, *arguments], env={**os.environ, **variables}, capture_output=True, text=True,
                                  check=False)
            self.assertEqual(done.returncode, code, done.stderr)
            return done.stdout + done.stderr

        (self.directory / "token").write_text(tokens.admin + "\n")
        dht("", "--token-file", self.directory / "token", "put", "salary", "1")
        dht(tokens.admin, "put", "shop/bread", "2")
        self.assertIn("DHT_TOKEN", dht("", "status", "--wait", "healthy", code=REFUSED))
        self.assertIn("not trusted", dht(tokens.admin, "status", code=REFUSED, trusted=self.new(Authority)))
        self.assertIn("role", dht(shop, "leave", code=REFUSED))
        self.assertRegex(dht(shop, "export", "-", code=REFUSED), "has the role read.*add --plain")
        export = dht(shop, "export", "--plain", "-")
        self.assertIn('1 entry with the prefix "shop/"', export)
        self.assertNotIn("salary", export)


unittest.main()
