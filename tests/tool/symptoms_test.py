"""What dht says about symptoms and outages. A real node's status is edited, and a small server answers with it."""
import http.server
import json
import threading
import time
import unittest

from tool_case import HOST, NO, REFUSED, UNAVAILABLE, ToolTest

KINDS = ("slow_disk", "broken_link", "small_frames_only", "stalled_copies", "excluded")


class Symptoms(ToolTest):

    def setUp(self):
        super().setUp()
        node = self.node()
        self.servers.wait_for("the first report", lambda: node.status()["members"][0]["scrub"])
        self.status = status = self.json(node, "status", "--wait", "healthy")
        self.own = status["members"][0]
        self.health = status.pop("health")  # Without it, the tool ranks the faults itself, as for release 0.6.0.

        self.on_verify = on_verify = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                for member in status["members"]:
                    member["uptime_ms"] += 1
                self.answer(status)

            def do_POST(self):
                status.update(on_verify.pop(0) if on_verify else {})
                self.answer({"request": 7})

            def answer(self, body):
                self.send_response(200)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(body).encode())

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.server = f"{HOST}:{server.server_port}"

    def report(self):
        return self.dht(self.server, "status").decode()

    def check_not_healthy(self, cause):
        self.assertIn(cause, self.report().splitlines()[0])
        self.assertNotIn("Healthy", self.report())
        for command in ("status --wait healthy --timeout 0", "stop-next --timeout 0", "plan join"):
            self.dht(self.server, *command.split(), code=UNAVAILABLE, says=cause)

    def test_each_symptom_rules_out_healthy(self):
        for kind in KINDS:
            self.status["symptoms"] = [{"kind": kind, "message": f"b has {kind}"}, {"kind": kind, "message": "c, too"}]
            self.check_not_healthy(f"b has {kind}")
            self.assertIn(f"Symptoms:\n  b has {kind}\n  c, too\n", self.report())

    def test_missing_copies_rule_out_healthy(self):
        for count in ("unserved", "under_replicated", "moving"):
            self.status["partitions"][count] = 2
            self.check_not_healthy("Partitions are moving, or lack a copy.")
            self.status["partitions"][count] = 0

    def test_the_ranking_of_the_server_is_shown(self):
        self.status["health"] = self.health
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

    def test_an_outage_rules_out_healthy(self):
        self.status.update(outage="Two clusters serve.", refusal_cause="Two clusters serve.")
        self.check_not_healthy("Two clusters serve.")

    def test_an_excluded_member_is_not_taken_for_a_dead_one(self):
        self.status["symptoms"] = [{"kind": "excluded", "message": "b excluded: its disk is slow"}]
        self.status["members"].append(
            {**self.own, "name": "b", "state": "down", "lease": False, "excluded": True, "waits_for": "a faster disk"})
        self.check_not_healthy("b excluded: its disk is slow")
        self.assertRegex(self.report(), r'(?s)\nb .* excluded .*"b" waits for a faster disk\.\n')
        self.dht(self.server, "leave", "b", code=REFUSED, says="is excluded, and waits for a faster disk")

    def test_an_excluded_node_does_not_blame_the_voters(self):
        self.own.update(state="down", lease=False, excluded=True)
        self.status.update(ready=False, refusal_cause="a excluded: its disk is slow.")
        self.check_not_healthy("a excluded: its disk is slow.")
        self.assertNotIn("voters", self.report())

    def add_fault(self, kind, **fields):
        self.status["copy_faults"] = [{"kind": kind, "node": self.own["name"], "message": f"It is {kind}.", **fields}]

    def test_suspect_copies_rule_out_healthy_and_differing_ones_do_not(self):
        self.own.update(only_copy=0)
        self.add_fault("suspect")
        self.check_not_healthy("It is suspect.")
        self.add_fault("different")
        self.assertRegex(self.report(), r"(?s)^Healthy, but there are warnings\.\n.*It is different")
        self.dht(self.server, "stop-next", says="It is different.")

    def test_stop_next_names_the_member_that_the_repair_waits_for(self):
        self.own.update(only_copy=0)
        b, c = ({**self.own, "name": name, "id": name, "uptime_ms": 10**power} for name, power in (("b", 7), ("c", 8)))
        self.status["members"] += [b, c]
        self.add_fault("damaged", stage="verifying")
        self.dht(self.server, "stop-next", "--timeout=0", code=UNAVAILABLE, says="It is damaged.")
        b["scrub"] = None  # as of release 0.4.0
        self.assertEqual(self.json(self.server, "stop-next")["name"], "b")
        self.add_fault("damaged", stage="replaceable")
        self.assertEqual(self.json(self.server, "stop-next")["name"], self.own["name"])
        self.assertEqual(self.json(self.server, "stop-next", f"--started-before={time.time() - 1000}")["name"], "c")

    def test_verify_asks_again_and_says_what_it_could_not_verify(self):
        self.status["lease_ms"] = 10
        done = {**self.own, "scrub": {**self.own["scrub"], "completed": 7, "compared_partitions": 60}}
        old = {**self.own, "name": "old", "id": "2", "scrub": None}
        down = {**old, "name": "down", "id": "3", "state": "down", "lease": False}
        self.on_verify += [{}, {"members": [done, old, down]}]
        self.assertRegex(self.dht(self.server, "verify", code=UNAVAILABLE),
                         rb'"down" is down.*\n.*"old" runs release 0.4.0.*\n.*4 of 64 partitions')
        self.add_fault("different")
        self.assertIn(b"It is different.", self.dht(self.server, "verify", code=NO))
        self.status["leader"] = "old"
        self.dht(self.server, "verify", code=REFUSED, says='the leader "old" runs release 0.4.0')
        del self.status["copy_faults"]
        self.dht(self.server, "verify", code=REFUSED, says="Nothing was verified: the node")
        self.dht(self.server, "export", "--salvage", "-", code=REFUSED, says="cannot salvage")

    def test_a_possible_loss_is_only_a_notice(self):
        self.status["possible_loss"] = "Later writes may be lost."
        self.assertRegex(self.report(), r"^Healthy\.\nNotice: Later writes may be lost\.\n")

    def test_a_server_that_knows_no_symptoms_and_no_space_can_be_healthy(self):
        del self.status["symptoms"], self.own["excluded"], self.status["warnings"], self.status["room_for_loss"]
        del self.own["weight"], self.own["used_bytes"], self.own["free_bytes"], self.own["room_bytes"]
        self.assertRegex(self.report(), r"^Healthy\.\n")


unittest.main()
