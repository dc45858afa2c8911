"""Tokens, secrets and certificates change while the nodes run."""
import contextlib
import time
import unittest

from support.case import NodeTest
from support.credentials import Authority, Certificate, Secret, Tokens, replace_file
from support.load import GoodClient
from support.peer import PROOF, Peer


def presented_certificate(node):
    with node.http() as client:
        return client.socket.getpeercert(binary_form=True)


class RotationTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.tokens = self.new(Tokens)
        self.authority = self.new(Authority)
        self.certificate = self.new(Certificate, self.authority)
        self.as_admin = {"token": self.tokens.admin, "tls": self.authority.client_context()}

    @contextlib.contextmanager
    def changing(self, what, *nodes):
        """The end of the block waits until the nodes use the changed file."""
        line = f"now using the changed {what}"
        counts = [node.log().count(line) for node in nodes]
        yield
        for node, count in zip(nodes, counts):
            self.servers.wait_for_log(node, line, count + 1)

    def proven_peer(self, node, secret):
        peer = self.enterContext(Peer(node, tls=None))
        peer.send_frame(PROOF, peer.proof(secret))
        return peer

    def replace_secret(self, file_of_node, old, new):
        """Changes one node after the other. Returns when the nodes have checked their open connections."""
        *_, last = file_of_node
        outdated = self.proven_peer(last, old)
        self.assertIsNotNone(outdated.ask_for_map())
        for secrets in ((old, new), (new,)):
            for node, file in file_of_node.items():
                with self.changing("cluster secret", node):
                    file.set(*secrets)
        self.assertIsNone(self.proven_peer(last, old).ask_for_map())
        outdated.read_to_end()

    def replace_certificate_and_authority(self, cluster):
        authority = self.new(Authority)
        certificate = self.new(Certificate, authority)
        with self.changing("certificate", *cluster):
            replace_file(self.authority.path, self.authority.path.read_text() + authority.path.read_text())
        with self.changing("certificate", *cluster):
            self.certificate.overwrite_with(certificate)
        self.as_admin["tls"] = authority.client_context()
        for node in cluster:
            node.access["tls"] = self.as_admin["tls"]
            self.assertEqual(presented_certificate(node), certificate.der())

    def replace_token(self, cluster, clients, old):
        with self.changing("tokens", *cluster):
            new = self.tokens.add("shop", "write")
        for client in clients:
            client.use_token(new)
        with self.changing("tokens", *cluster):
            self.tokens.revoke_oldest("shop")
        for node in cluster:
            self.assertEqual(node.request("GET", "/kv", token=old).status, 401)

    def test_no_request_fails_while_everything_is_replaced(self):
        # The nodes use TLS with each other. `optional` is for the test's Peer.
        options = (self.tokens, self.authority, self.certificate, "--tls=optional")
        token = self.tokens.add("shop", "write")
        old, new = self.new(Secret), self.new(Secret)
        files = [self.new(Secret) for _ in range(3)]
        cluster = []
        for file in files:
            file.set(old.first())
            cluster.append(self.start(*options, file, join=cluster[0] if cluster else None, **self.as_admin))
        self.wait_for_members(*cluster)
        with contextlib.ExitStack() as load:
            clients = [load.enter_context(GoodClient(node, token=token).running()) for node in cluster]
            self.replace_secret(dict(zip(cluster, files)), old.first(), new.first())
            self.replace_certificate_and_authority(cluster)
            self.replace_token(cluster, clients, token)
        self.report(clients[0].summary())
        self.assertEqual([node.log().count("no cluster secret in common") for node in cluster], [0, 0, 1])
        self.wait_for_members(*cluster, self.start(*options, new, join=cluster[0], **self.as_admin))

    def test_unusable_certificate_is_refused_and_the_old_one_stays(self):
        node = self.start(self.certificate, **self.as_admin)
        old, new = self.certificate.der(), self.new(Certificate, self.authority)

        def check_refused(reason):
            self.servers.wait_for_log(node, f"{reason}. The former contents stay in use")
            self.assertEqual(presented_certificate(node), old)
            self.wait_for("the metric is set", lambda: node.metric("dhtd_credentials_refused") == 1)

        replace_file(self.certificate.path, new.path.read_text())
        check_refused("the key does not belong to the certificate, which must be the first of its chain")
        self.certificate.overwrite_with(self.new(Certificate, self.authority, days=-1))
        check_refused("the certificate, or one of its chain, has expired")
        self.certificate.overwrite_with(new)
        self.wait_for("the metric is cleared", lambda: node.metric("dhtd_credentials_refused") == 0)
        self.assertEqual(presented_certificate(node), new.der())

    def test_the_dates_of_the_whole_chain_count(self):
        self.certificate.overwrite_with(self.new(Certificate, self.authority, days=9))
        node = self.start(self.certificate, **self.as_admin)
        leaf = self.certificate.path.read_text()
        replace_file(self.certificate.path, leaf + self.new(Certificate, self.authority, days=-1).path.read_text())
        self.servers.wait_for_log(node, "has expired. The former contents stay in use")
        replace_file(self.certificate.path, leaf + self.new(Certificate, self.authority, days=1).path.read_text())
        self.wait_for("the metric has the earliest expiry of the chain",
                      lambda: node.metric("dhtd_certificate_expiry_timestamp_seconds") < time.time() + 2 * 86400)

    def test_lost_tokens_and_empty_secret_do_not_open_the_node(self):
        secret = self.new(Secret)
        old = secret.first()
        node = self.start(self.tokens, secret)
        self.tokens.path.unlink()
        secret.set()
        self.servers.wait_for_log(node, "The former contents stay in use", times=2)
        self.assertEqual(node.request("GET", "/kv").status, 401)
        self.wait_for("the token is revoked", lambda: node.request("GET", "/kv", token=self.tokens.admin).status == 401)
        self.assertEqual(node.request("GET", "/kv").status, 401)
        self.assertIsNone(self.proven_peer(node, "").ask_for_map())
        self.assertIsNotNone(self.proven_peer(node, old).ask_for_map())

    def test_open_connections_lose_their_rights(self):
        node = self.start(self.tokens, token=self.tokens.admin)
        with node.http() as http, node.redis() as redis, node.redis() as transaction:
            self.assertEqual(http.request("PUT", "/kv/key", b"old").status, 201)
            transaction.call("MULTI")
            self.assertEqual(transaction.call("SET", "key", "new"), "QUEUED")
            with self.changing("tokens", node):
                replace_file(self.tokens.path, self.tokens.path.read_text().replace("operate", "read"))
            self.assertEqual(http.request("DELETE", "/kv/key").status, 403)
            self.assertEqual(redis.error_of("DEL", "key"), "NOPERM")
            self.assertIn("NOPERM", str(transaction.call("EXEC")))
            self.assertEqual(redis.call("GET", "key"), b"old")
            with self.changing("tokens", node):
                self.tokens.revoke_oldest("admin")
            self.assertEqual(http.request("GET", "/kv/key").status, 401)
            self.assertEqual(redis.error_of("GET", "key"), "NOAUTH")


if __name__ == "__main__":
    unittest.main()
