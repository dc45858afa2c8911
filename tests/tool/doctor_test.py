"""`dht doctor`, the warnings about certificates, and the first lines of the log."""
import json
import os
import unittest
from unittest import mock

from harness.resp import Connection
from security.support.credentials import Authority, Certificate, Secret, Tokens, replace_file, run
from tool_case import NO, REFUSED, UNAVAILABLE, ToolTest


class Doctor(ToolTest):

    def kinds(self, node):
        return {finding["kind"] for finding in json.loads(node.get("/dht/doctor"))["findings"]}

    def wait_for_warnings(self, node, *kinds):
        self.servers.wait_for(f"{node} warns of {kinds}",
                              lambda: tuple(warning["kind"] for warning in node.status()["warnings"]) == kinds)

    def test_unsafe_settings_are_named(self):
        a = self.node(name="a")
        b = self.node("--full-collection-error=err", name="b", join=a)
        self.servers.wait_until_safe([a, b])
        self.assertEqual(self.kinds(a), {"in_memory", "one_copy", "zone_loss", "no_tokens", "no_tls",
                                         "options_differ", "no_seeds", "no_fault_tolerance"})
        self.assertIn(b'err on "b"; oom on "a"', self.dht(a, "doctor", code=NO, says="found 8 risks"))
        for words in ("keeps its data only in memory", "each entry: 3, minimum 1", f"http://{a.address}/ui/"):
            self.assertIn(words, a.log())

    def test_refused_scripts_and_commands_reach_the_operator(self):
        a, b, _ = self.cluster(3)
        with Connection(a.port) as redis:
            for words in (("CLIENT", "NO-EVICT", "on"), ("GTE", "typo"), ("EVAL", "return 7", 0)):
                redis.call(*words)
            self.servers.wait_for("b warns", lambda: b.metric("dhtd_warnings", kind="refused_scripts") == 1)
            self.assertNotIn("refused_commands", self.kinds(b))
            self.assertIn("Healthy, but clients send scripts that are refused.", self.status_text(b))
            redis.call("GEOADD", "private-key", 1, 2, "private-value")
        self.servers.wait_for("b warns", lambda: b.metric("dhtd_warnings", kind="refused_commands") == 1)
        for text in (self.status_text(b), self.dht(b, "doctor", code=NO, says="risks").decode()):
            for words in ("--lua", '"geoadd"', "redis.md"):
                self.assertIn(words, text)
            self.assertNotIn("private", text)
        self.dht(b, "status", "--wait=healthy")

    @unittest.skipUnless(os.environ.get("HAS_ROCKSDB"), "needs RocksDB")
    def test_a_safe_cluster_becomes_unsafe(self):
        tokens, secret = Tokens(self.directory / "tokens"), Secret(self.directory / "secret")
        authority = Authority(self.directory / "authority.pem")
        certificate = Certificate(self.directory / "node.pem", authority, days=20)
        self.enterContext(mock.patch.dict(os.environ, DHT_TOKEN=tokens.admin, DHT_TLS_AUTHORITY=str(authority.path)))
        nodes = []
        for name in "abc":
            replace_file(self.directory / f"{name}.pem", authority.path.read_text())
            nodes.append(self.node(*tokens.options, *secret.options, *certificate.options,
                                   f"--tls-authority={self.directory / name}.pem", f"--zone={name}",
                                   name=name, join=nodes[0] if nodes else None, on_disk=True,
                                   access={"token": tokens.admin, "tls": authority.client_context()}))
        a, _, c = nodes
        self.servers.wait_until_safe(nodes)
        self.dht(a, "set-copies", "--replicas", "3", "--min", "2")
        self.servers.wait_for("only the seeds are missing", lambda: self.kinds(a) == {"no_seeds"})
        a.stop()
        a.start(f"--join={c.address}")
        self.servers.wait_until_safe(nodes)
        self.servers.wait_for("nothing is found", lambda: not self.kinds(a))
        self.assertEqual(self.dht(a, "doctor"), b"Checked 3 members, and found nothing unsafe.\n")

        def renew_authority_of_c(days):
            replace_file(self.directory / "c.pem",
                         run("openssl", "x509", "-in", authority.path, "-key", authority.key_path, "-days", str(days)))

        renew_authority_of_c(3)
        self.wait_for_warnings(a, "certificate_expiring")
        self.assertIn(b"Healthy, but a certificate expires soon.", self.dht(a, "status"))
        self.assertEqual(a.metric("dhtd_warnings", kind="certificate_expiring"), 1)
        self.servers.wait_for("c logs it", lambda: 'authority of "c" expires' in c.log())
        self.servers.wait_for("a may stop", lambda: a.get("/dht/safe-to-stop"))
        renew_authority_of_c(0)
        self.wait_for_warnings(a, "certificate_expired")
        self.assertIn(b"expired", a.request("GET", "/dht/safe-to-stop").body)
        self.dht(a, "stop-next", "--timeout=3", code=UNAVAILABLE, says="expired")
        renew_authority_of_c(30)
        self.wait_for_warnings(a)

        replace_file(self.directory / "c.pem", "no certificate")
        self.servers.wait_for("a knows of the refused file", lambda: 'cannot be used on "c"' in self.status_text(a))
        self.assertIn("Not healthy", self.status_text(a))
        renew_authority_of_c(30)
        self.dht(a, "status", "--wait=healthy")

        team = tokens.add("shop", "operate", "shop/")
        self.servers.wait_for("the token is known", lambda: a.request("GET", "/kv", token=team).status == 200)
        with mock.patch.dict(os.environ, DHT_TOKEN=team):
            self.dht(a, "doctor", code=REFUSED, says="without a prefix")
        for target in ("join", "leave", "forget?name=c", "recover?force=true", "raise-protocol", "verify",
                       "set-copies?replicas=2"):
            self.assertEqual(a.request("POST", f"/dht/{target}", token=team).refusal(), (403, "forbidden"), target)
        self.assertEqual(a.members(), ["a", "b", "c"])

        replace_file(self.directory / "a.pem", "no certificate")
        self.servers.wait_for("a has a finding", lambda: self.kinds(a) == {"credentials_refused"})
        c.kill()
        report = json.loads(self.dht(a, "doctor", "--json", code=NO))
        self.assertEqual(report["checked"], ["a", "b"])
        self.assertIn('"c"', report["not_checked"][0])


if __name__ == "__main__":
    unittest.main()
