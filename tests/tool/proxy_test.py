"""The command `dht` behind a proxy that answers in the node's place."""
import http.server
import json
import re
import threading
import unittest
from pathlib import Path

from harness import HOST
from tool_case import OUTCOME_UNKNOWN, REFUSED, UNAVAILABLE, ToolTest

MANUAL = Path(__file__).parents[2] / "libdht/doc/reference/http.md"
PROXY_BODIES = ("", "<html>Backend fetch failed</html>", '{"message":"no healthy upstream"}',
                '{"error":"Service Unavailable","message":"Try again."}', '{"error":{"code":14},"message":7}')


class Proxy(ToolTest):

    def setUp(self):
        self.failure = (503, "")
        self.requests = []

    def proxy(self):
        """Returns the address of a server that names its cluster, and answers all other requests with `failure`."""
        test = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def answer(self):
                self.rfile.read(int(self.headers.get("Content-Length", 0)))
                status, body = 200, '{"cluster":"1"}'
                if not self.path.startswith("/dht/where"):
                    test.requests.append(self.command)
                    status, body = test.failure
                self.send_response(status)
                self.end_headers()
                self.wfile.write(body.encode())

            def log_message(self, *_):
                pass

        for method in ("GET", "PUT", "POST", "DELETE", "PATCH"):
            setattr(Handler, "do_" + method, Handler.answer)
        server = self.enterContext(http.server.HTTPServer((HOST, 0), Handler))
        threading.Thread(target=server.serve_forever, args=(0.01,)).start()
        self.addCleanup(server.shutdown)
        return f"{HOST}:{server.server_port}"

    def check(self, proxies, line, sends, **expected):
        with self.subTest(line=line, failure=self.failure):
            self.requests.clear()
            self.dht(proxies, *line.split(), **expected)
            self.assertEqual(len(self.requests), sends)

    def test_a_write_is_sent_once_and_its_outcome_is_unknown(self):
        proxies = f"{self.proxy()},{self.proxy()}"
        for line in ("put k v --if-absent", "del k", "del --prefix p", "expire k 1"):
            self.check(proxies, line, 1, code=OUTCOME_UNKNOWN, says="may have applied")
        for failure in [(503, body) for body in PROXY_BODIES] + [(status, "") for status in (408, 500, 502, 507, 520)]:
            self.failure = failure
            self.check(proxies, "add k", 1, code=OUTCOME_UNKNOWN, says="may have applied")

    def test_a_read_goes_on_at_the_next_address(self):
        proxies = f"{self.proxy()},{self.proxy()}"
        for status in (500, 502, 503, 504):
            self.failure = (status, "")
            self.check(proxies, "get k", 2, code=UNAVAILABLE, says="a proxy may have sent it")

    def test_each_error_code_of_the_manual_keeps_its_meaning(self):
        proxies = f"{self.proxy()},{self.proxy()}"
        rows = re.findall(r"^\| (408|5\d\d) \| `(\w+)` \|", MANUAL.read_text(), re.MULTILINE)
        self.assertIn(("503", "not_applied"), rows)
        for status, error in rows:
            self.failure = (int(status), json.dumps({"error": error, "message": "From the node."}))
            code = {"408": UNAVAILABLE, "503": UNAVAILABLE, "502": OUTCOME_UNKNOWN, "504": OUTCOME_UNKNOWN}.get(status)
            self.check(proxies, "add k", 2 if code == UNAVAILABLE else 1, code=code or REFUSED, says="From the node.")


if __name__ == "__main__":
    unittest.main()
