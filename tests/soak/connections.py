"""Client connections with TLS and a token. Both kinds read and write several keys in one pipeline."""
from harness import require, resp
from harness.clients import HttpClient

# The result of a request that a node has refused for now, or whose outcome the node does not know.
UNAVAILABLE = object()


class HttpConnection(HttpClient):

    def __init__(self, node, account="writer"):
        super().__init__(**node.client_options())
        self._credentials = node.credentials
        self._account = account

    def encode(self, *request, **options):
        self.token = self._credentials.tokens.get(self._account, "unknown")
        return super().encode(*request, **options)

    def request(self, method, path, body=b"", fields=None, expected=(200,)):
        """The body of the answer, None for 404, or UNAVAILABLE."""
        return self._exchange([self.encode(method, path, body, fields)], expected)[0]

    def get_all(self, keys):
        return self._exchange([self.encode("GET", f"/kv/{key}") for key in keys], (200, 404))

    def put_all(self, entries):
        return self._exchange([self.encode("PUT", f"/kv/{key}", value) for key, value in entries.items()], (200, 201))

    def _exchange(self, requests, expected):
        self.socket.sendall(b"".join(requests))
        return [self._read_answer(expected) for _ in requests]

    def _read_answer(self, expected):
        answer = self.read()
        if answer.status in (503, 504):
            return UNAVAILABLE
        require(answer.status in expected, f"the status is {answer.status} instead of {expected}: {answer.body[:200]}")
        return None if answer.status == 404 else answer.body


class RedisConnection(resp.Connection):

    def __init__(self, node):
        self._credentials = node.credentials
        self._token = node.credentials.tokens["writer"]
        super().__init__(**node.client_options(token=self._token))

    def pipeline(self, commands):
        """Sends AUTH again after a rotation."""
        if self._token != (token := self._credentials.tokens["writer"]):
            self._token = token
            self.authenticate(token)
        return super().pipeline(commands)

    def get_all(self, keys):
        return self.pipeline([("GET", key) for key in keys])

    def put_all(self, entries):
        return self.pipeline([("SET", key, value) for key, value in entries.items()])

    def read(self):
        reply = super().read()
        if not isinstance(reply, resp.Error):
            return reply
        require(reply.code in ("TRYAGAIN", "OUTCOMEUNKNOWN"), f"a command was answered with {reply.text}")
        return UNAVAILABLE
