"""The base class of tests that edit a real node's status, and let a small server answer with it."""
import http.server
import json
import threading

from tool_case import HOST, ToolTest


class EditedStatusTest(ToolTest):

    def setUp(self):
        super().setUp()
        node = self.node()
        self.servers.wait_for("the first report", lambda: node.status()["members"][0]["scrub"])
        self.status = status = self.json(node, "status", "--wait", "healthy")
        self.own = status["members"][0]
        self.health = status["health"]
        test = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                for member in status["members"]:
                    member["uptime_ms"] += 1
                self.answer(200, json.dumps(status))

            def do_POST(self):
                self.answer(*test.answer_post(self.path))

            def answer(self, code, body):
                self.send_response(code)
                self.send_header("Content-Type", "application/json")
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=server.serve_forever).start()
        self.addCleanup(server.shutdown)
        self.server = f"{HOST}:{server.server_port}"

    def answer_post(self, target):
        """Returns the HTTP status and the body."""
        return 404, ""

    def report(self):
        return self.dht(self.server, "status").decode()
