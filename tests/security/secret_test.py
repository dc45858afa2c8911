"""Without the cluster secret nobody speaks the peer protocol, joins, or learns the map."""
import unittest

from support.case import NodeTest
from support.credentials import Authority, Certificate, Secret, Tokens
from support.peer import ACCEPTED, NEEDS_SECRET, PROOF, Peer


class SecretTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.secret = self.new(Secret)

    def test_only_the_right_proof_gets_the_map(self):
        node = self.start(self.secret)
        secret = self.secret.first()
        with Peer(node) as member:
            member.send_frame(PROOF, member.proof(secret))
            self.assertEqual(member.read_frame(), (PROOF, member.proof(secret, b"dht acceptor")))
            self.assertIn(node.name.encode(), member.ask_for_map())
        forgeries = {
            "empty": lambda peer: b"",
            "another secret": lambda peer: peer.proof("x" * 64),
            "empty second secret": lambda peer: peer.proof("") * 2,
            "truncated": lambda peer: peer.proof(secret)[:-1],
            "other direction": lambda peer: peer.proof(secret, b"dht acceptor"),
            "replayed": lambda peer: member.proof(secret),
        }
        for name, forge in forgeries.items():
            with self.subTest(name), Peer(node) as peer:
                peer.send_frame(PROOF, forge(peer))
                self.assertEqual(peer.read_frame(), (PROOF, b""))
                self.assertIsNone(peer.ask_for_map())

    def test_proof_covers_the_fields_of_a_later_version(self):
        node = self.start(self.secret)
        with Peer(node, is_later_version=True) as member:
            member.send_frame(PROOF, member.proof(self.secret.first()))
            self.assertEqual(member.read_frame(), (PROOF, member.proof(self.secret.first(), b"dht acceptor")))
            self.assertIn(node.name.encode(), member.ask_for_map())

    def test_proof_cannot_be_left_out(self):
        for node in (self.start(self.secret), self.start(self.new(Tokens))):
            for claims_secret, verdict in ((True, ACCEPTED), (False, NEEDS_SECRET)):
                with Peer(node, claims_secret) as peer:
                    self.assertEqual(peer.verdict, verdict)
                    self.assertIsNone(peer.ask_for_map())

    def test_proof_is_bound_to_the_tls_session(self):
        """An attacker with a valid certificate cannot pass on the proof of a node without TLS."""
        authority = self.new(Authority)
        node = self.start(self.secret, self.new(Certificate, authority), tls=authority.client_context())
        with Peer(node) as peer:
            peer.send_frame(PROOF, peer.proof(self.secret.first()))
            self.assertEqual(peer.read_frame(), (PROOF, b""))

    def check_only_the_secret_joins(self, *options, tls=None):
        node = self.start(self.secret, *options, tls=tls)
        for secrets, reason in (([], "the connecting node has none"), ([self.new(Secret)], "another cluster secret")):
            stranger = self.launch(*secrets, *options, join=node, tls=tls)
            self.assert_join_refused(stranger, reason)
            self.servers.wait_for_log(node, reason)
            self.assertNotIn(node.name, stranger.log() + stranger.get("/dht/status").decode())
        self.wait_for_members(node, self.start(self.secret, *options, join=node, tls=tls))

    def test_only_the_secret_joins(self):
        self.check_only_the_secret_joins()

    def test_valid_certificate_makes_nobody_a_member(self):
        authority = self.new(Authority)
        self.check_only_the_secret_joins(authority, self.new(Certificate, authority), tls=authority.client_context())

    def test_node_with_a_secret_joins_no_cluster_without_one(self):
        self.assert_join_refused(self.launch(self.secret, join=self.start()), "the accepting node has none")


if __name__ == "__main__":
    unittest.main()
