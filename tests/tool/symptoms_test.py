"""What dht says about symptoms and outages."""
import time
import unittest

from status_case import EditedStatusTest
from tool_case import NO, REFUSED, UNAVAILABLE


class Symptoms(EditedStatusTest):

    def setUp(self):
        super().setUp()
        self.on_verify = []

    def answer_post(self, target):
        self.status.update(self.on_verify.pop(0) if self.on_verify else {})
        return 200, '{"request":7}'

    def check_not_healthy(self, cause):
        self.assertIn(cause, self.report().splitlines()[0])
        self.assertNotIn("Healthy", self.report())
        for command in ("status --wait healthy --timeout 0", "stop-next --timeout 0", "plan join"):
            self.dht(self.server, *command.split(), code=UNAVAILABLE, says=cause)

    def test_all_symptoms_are_listed(self):
        self.status["symptoms"] = [{"kind": "slow_disk", "message": "b is slow"}, {"kind": "new", "message": "c, too"}]
        self.assertIn("Symptoms:\n  b is slow\n  c, too\n", self.report())

    def test_the_ranking_of_the_server_is_shown(self):
        self.health["risks"] = ["copies differ"]
        self.assertRegex(self.report(), r"^Healthy, but copies differ\.\n")
        self.health["faults"] = [{"kind": "new", "message": "It is new.", "runbook": "full.md"}, {"message": "Old."}]
        self.health["advice"] = ["Start b."]
        self.check_not_healthy("It is new.")
        self.assertRegex(self.report(), r"\nStart b\.\n\nRunbook: full\.md\n$")

    def test_long_names_and_messages_fit_80_columns(self):
        self.own.update(address="dhtd-0.dhtd.default.svc.cluster.local:9876", zone="eu-central-1a", entries=10**9)
        self.status["possible_loss"] = message = "Later writes may be lost. " * 9
        self.assertIn(message, self.status_text(self.server))
        self.assertIn("eu-central-1a active", self.status_text(self.server))

    def test_an_excluded_member_is_not_taken_for_a_dead_one(self):
        self.health["faults"] = [{"kind": "excluded", "message": "b excluded: its disk is slow"}]
        self.status["members"].append(
            {**self.own, "name": "b", "state": "down", "lease": False, "excluded": True, "waits_for": "a faster disk"})
        self.check_not_healthy("b excluded: its disk is slow")
        self.assertRegex(self.report(), r'(?s)\nb .* excluded .*"b" waits for a faster disk\.\n')
        self.dht(self.server, "leave", "b", code=REFUSED, says="is excluded, and waits for a faster disk")

    def test_an_excluded_node_does_not_blame_the_voters(self):
        self.own.update(state="down", lease=False, excluded=True)
        self.status["ready"] = False
        self.health["faults"] = [{"kind": "requests_refused", "message": "a excluded: its disk is slow."}]
        self.check_not_healthy("a excluded: its disk is slow.")
        self.assertNotIn("voters", self.report())

    def add_fault(self, kind, **fields):
        self.status["copy_faults"] = [{"kind": kind, "node": self.own["name"], "message": f"It is {kind}.", **fields}]

    def test_differing_copies_are_listed_and_let_a_member_stop(self):
        self.own.update(only_copy=0)
        self.add_fault("different")
        self.assertIn("Faults of copies:\n  It is different.\n", self.report())
        self.dht(self.server, "stop-next", says="It is different.")

    def test_stop_next_names_the_member_that_the_repair_waits_for(self):
        self.own.update(only_copy=0)
        b, c = ({**self.own, "name": name, "id": name, "uptime_ms": 10**power} for name, power in (("b", 7), ("c", 8)))
        self.status["members"] += [b, c]
        self.add_fault("damaged", stage="verifying")
        self.dht(self.server, "stop-next", "--timeout=0", code=UNAVAILABLE, says="It is damaged.")
        self.add_fault("damaged", stage="replaceable")
        self.assertEqual(self.json(self.server, "stop-next")["name"], self.own["name"])
        self.assertEqual(self.json(self.server, "stop-next", f"--started-before={time.time() - 1000}")["name"], "c")

    def test_verify_asks_again_and_says_what_it_could_not_verify(self):
        self.status["lease_ms"] = 10
        done = {**self.own, "scrub": {**self.own["scrub"], "completed": 7, "compared_partitions": 60}}
        down = {**self.own, "name": "down", "id": "3", "state": "down", "lease": False, "scrub": None}
        self.on_verify += [{}, {"members": [done, down]}]
        self.assertRegex(self.dht(self.server, "verify", code=UNAVAILABLE), rb'"down" is down.*\n.*4 of 64 partitions')
        self.add_fault("different")
        self.assertIn(b"It is different.", self.dht(self.server, "verify", code=NO))

    def test_a_possible_loss_is_only_a_notice(self):
        self.status["possible_loss"] = "Later writes may be lost."
        self.assertRegex(self.report(), r"^Healthy\.\nNotice: Later writes may be lost\.\n")


unittest.main()
