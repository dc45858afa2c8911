"""TLS between nodes: which certificates a node accepts, and which modes work together."""
import os
import unittest

from support import MIB
from support.case import NodeTest
from support.credentials import Authority, Certificate, Secret


class PeerTlsTest(NodeTest):

    def setUp(self):
        super().setUp()
        self.authority = self.new(Authority)
        self.certificate = self.new(Certificate, self.authority)
        self.shared = (self.authority, self.new(Secret))
        self.tls = self.authority.client_context()

    def launch_in_mode(self, mode, join=None):
        return self.launch(*self.shared, self.certificate, f"--tls={mode}", join=join,
                           tls=None if mode == "off" else self.tls)

    def check_certificate_is_refused(self, certificate, reason):
        """The node with the certificate also takes plain connections, but nobody must fall back to one."""
        node = self.start(*self.shared, certificate, "--tls=optional")
        for mode in ("required", "optional"):
            self.assert_join_refused(self.launch_in_mode(mode, join=node), reason)
        self.assertEqual(node.members(), [node.name])

    def check_cluster_works(self, first, second):
        self.wait_for_members(first, second)
        value = os.urandom(MIB)
        for number in range(8):
            self.assertEqual(first.request("PUT", f"/kv/{number}", value).status, 201)
            self.assertTrue(second.get(f"/kv/{number}") == value)

    def test_expired_certificate(self):
        self.check_certificate_is_refused(self.new(Certificate, self.authority, days=-1), "certificate has expired")

    def test_certificate_of_another_name(self):
        certificate = self.new(Certificate, self.authority, "DNS:other.example,IP:127.0.0.2")
        self.check_certificate_is_refused(certificate, "the certificate is not for 127.0.0.1")

    def test_certificate_of_another_authority(self):
        self.check_certificate_is_refused(self.new(Certificate, self.new(Authority)), "not a trusted authority")

    def test_joiner_becomes_a_member_when_its_certificate_is_renewed(self):
        node = self.start(*self.shared, self.certificate, tls=self.tls)
        expired = self.new(Certificate, self.authority, days=-1)
        joiner = self.launch(*self.shared, expired, join=node, tls=self.tls)
        self.servers.wait_for_log(node, "certificate has expired")
        self.assert_join_refused(joiner, "has expired, so clients and other nodes refuse it")
        expired.overwrite_with(self.certificate)
        self.servers.wait_for_log(joiner, "now using the changed certificate")
        self.check_cluster_works(node, joiner)

    def test_certificate_without_addresses_is_enough_for_a_join_by_name(self):
        certificate = self.new(Certificate, self.authority, "DNS:localhost")
        self.check_cluster_works(*self.start_cluster(2, *self.shared, certificate, host="localhost", tls=self.tls))

    def test_optional_works_with_all_modes(self):
        for modes in (("optional", "off"), ("off", "optional"), ("optional", "required"), ("required", "optional")):
            with self.subTest(modes):
                first = self.launch_in_mode(modes[0])
                self.check_cluster_works(first, self.launch_in_mode(modes[1], join=first))

    def test_required_does_not_work_with_off(self):
        for mode, joiner_mode, reason in (("required", "off", "requires TLS"), ("off", "required", "answer with TLS")):
            node = self.launch_in_mode(mode)
            self.assert_join_refused(self.launch_in_mode(joiner_mode, join=node), reason)
            self.assertEqual(node.members(), [node.name])


if __name__ == "__main__":
    unittest.main()
