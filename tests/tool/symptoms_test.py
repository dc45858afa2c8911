"""What dht says about symptoms and outages. A real node's status is edited, and a small server answers with it."""
import http.server
import json
import threading
import unittest

from tool_case import HOST, REFUSED, UNAVAILABLE, ToolTest

KINDS = ("slow_disk", "broken_link", "small_frames_only", "stalled_copies", "excluded")


class Symptoms(ToolTest):

    def setUp(self):
        super().setUp()
        self.status = status = self.json(self.node(), "status", "--wait", "healthy")
        self.own = status["members"][0]

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                self.send_response(200)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(json.dumps(status).encode())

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
        self.status["partitions"]["unserved"] = 2
        self.check_not_healthy("2 partitions are not served. b has excluded.")

    def test_an_outage_rules_out_healthy(self):
        self.status.update(outage="Two clusters serve.", refusal_cause="Two clusters serve.")
        self.check_not_healthy("Two clusters serve.")

    def test_an_excluded_member_is_not_taken_for_a_dead_one(self):
        self.status["symptoms"] = [{"kind": "excluded", "message": "b excluded: its disk is slow"}]
        self.status["members"].append(
            {**self.own, "name": "b", "state": "down", "lease": False, "excluded": True, "waits_for": "a faster disk"})
        self.check_not_healthy("b excluded: its disk is slow")
        self.assertRegex(self.report(), r"\nb .* excluded .* a faster disk\n")
        self.dht(self.server, "leave", "b", code=REFUSED, says="is excluded, and waits for a faster disk")

    def test_an_excluded_node_does_not_blame_the_voters(self):
        self.own.update(state="down", lease=False, excluded=True)
        self.status.update(ready=False, refusal_cause="a excluded: its disk is slow.")
        self.check_not_healthy("a excluded: its disk is slow.")
        self.assertNotIn("voters", self.report())

    def test_a_possible_loss_is_only_a_notice(self):
        self.status["possible_loss"] = "Later writes may be lost."
        self.assertRegex(self.report(), r"^Healthy\.\nNotice: Later writes may be lost\.\n")

    def test_a_server_that_knows_no_symptoms_and_no_space_can_be_healthy(self):
        del self.status["symptoms"], self.own["excluded"], self.status["warnings"], self.status["room_for_loss"]
        del self.own["weight"], self.own["used_bytes"], self.own["free_bytes"], self.own["room_bytes"]
        self.assertRegex(self.report(), r"^Healthy\.\n")


unittest.main()
