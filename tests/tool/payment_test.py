"""examples/patterns/payment.sh, through a proxy that dies with the payment in flight."""
import http.server
import subprocess
import threading
import unittest
from pathlib import Path

from harness import HOST, PATIENCE
from tool_case import BAD_USAGE, NO, NOWHERE, OUTCOME_UNKNOWN, ToolTest, address

SCRIPT = Path(__file__).parents[2] / "examples/patterns/payment.sh"


class Payment(ToolTest):

    def setUp(self):
        super().setUp()
        self.server = self.node()
        self.server.request("PUT", "/kv/balance:anna", "100")
        self.payment = None

    def dying_proxy(self, delivers):
        test = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def relay(self):
                request = (self.command, self.path, self.rfile.read(int(self.headers.get("Content-Length", 0))))
                if self.command == "POST":
                    test.payment = request
                    if delivers:
                        test.server.request(*request)
                elif not test.payment:
                    self.send_response_only(201)
                    self.send_header("ETag", test.server.request(*request).fields["Etag"])
                    self.end_headers()

        for method in ("GET", "PUT", "POST"):
            setattr(Handler, "do_" + method, Handler.relay)
        proxy = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=proxy.serve_forever, args=(0.01,)).start()
        self.addCleanup(proxy.shutdown)
        return f"{HOST}:{proxy.server_port}"

    def pay(self, *nodes, code, balance, amount="20", ticket="TICKET="):
        done = subprocess.run(["env", ticket, "sh", SCRIPT, "anna", amount, *map(address, nodes)],
                              capture_output=True, timeout=PATIENCE, check=False)
        self.assertEqual(done.returncode, code, done)
        self.assertEqual(int(self.server.request("GET", "/kv/balance:anna").body), balance)
        return done.stdout.splitlines()

    def test_the_first_node_that_answers_takes_the_payment(self):
        self.pay(NOWHERE, code=NO, balance=100)
        self.pay(self.server, amount="x", code=BAD_USAGE, balance=100)
        self.pay(NOWHERE, self.server, code=0, balance=80)

    def test_another_node_tells_the_result_after_a_lost_reply(self):
        self.pay(self.dying_proxy(delivers=True), self.server, code=0, balance=80)

    def test_a_voided_ticket_stops_a_late_payment(self):
        self.pay(self.dying_proxy(delivers=False), self.server, code=NO, balance=100)
        self.assertEqual(self.server.request(*self.payment).status, 412)
        self.pay(self.server, code=0, balance=80)

    def test_the_result_is_unknown_if_no_node_answers(self):
        ticket, _ = self.pay(self.dying_proxy(delivers=True), code=OUTCOME_UNKNOWN, balance=80)
        self.pay(self.server, ticket=ticket, code=0, balance=80)


if __name__ == "__main__":
    unittest.main()
