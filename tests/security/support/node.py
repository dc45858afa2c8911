"""A dhtd process, with the token and the TLS context that its clients use by default."""
import pathlib
import re
import socket

from harness import free_port, PATIENCE, HOST, nodes

from . import KIB
from .clients import HttpClient, RedisClient

_DEFAULT = object()


class Node(nodes.Node):

    def __init__(self, name, command, directory, host=HOST, token=None, tls=None):
        self.token = token
        self.tls = tls
        super().__init__(name, free_port(), command, directory, host)
        self.address = f"{host}:{self.port}"
        self.ports = (self.port, self.redis_port, self.cluster_port)

    def connect(self, port=None, source=HOST, tls=_DEFAULT):
        """Returns a socket. The node sees `source` as the client's address."""
        connected = socket.socket()
        try:
            connected.settimeout(PATIENCE)
            connected.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            if source != self.host:
                connected.bind((source, 0))
            connected.connect((self.host, port or self.port))
        except OSError:
            connected.close()
            raise
        tls = self.tls if tls is _DEFAULT else tls
        return tls.wrap_socket(connected, server_hostname=self.host) if tls else connected

    def http(self, token=_DEFAULT, **connection):
        return HttpClient(self.connect(**connection), self.token if token is _DEFAULT else token)

    def redis(self, token=_DEFAULT, **connection):
        return RedisClient(self.connect(**connection), self.token if token is _DEFAULT else token)

    def request(self, method, path, body=b"", fields=None, **client_options):
        """Sends one request on a new connection."""
        with self.http(**client_options) as client:
            return client.request(method, path, body, fields)

    def get(self, path):
        try:
            answer = self.request("GET", path)
        except ConnectionRefusedError:
            return None
        return answer.body if answer.status == 200 else None

    def members(self):
        return sorted(member["name"] for member in self.status()["members"])

    def metric(self, series):
        return float(re.search(rf"^{re.escape(series)} (\S+)$", self.get("/metrics").decode(), re.MULTILINE)[1])

    def refusals(self, reason):
        return self.metric(f'dhtd_refused_total{{reason="{reason}"}}')

    def presented_certificate(self):
        with self.connect() as connected:
            return connected.getpeercert(binary_form=True)

    def peak_resident_bytes(self):
        status = pathlib.Path(f"/proc/{self.process.pid}/status").read_text()
        return int(re.search(r"VmHWM:\s*(\d+)", status)[1]) * KIB
