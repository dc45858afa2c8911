"""The network of the pods: a bridge, a namespace for each address, and a name server with a cache."""
import itertools
import random
import socket
import struct
import subprocess
import threading
import time

GATEWAY = "10.244.0.1"
SERVICE = "dhtd.default.svc.cluster.local"
# The default of CoreDNS in Kubernetes.
CACHE_S = 30


def run(*command, **options):
    return subprocess.run([str(word) for word in command], check=True, text=True, stdout=subprocess.PIPE,
                          **options).stdout.strip()


def ip(words):
    run("ip", *words.split())


class Network:
    """`records` has the address of each pod's name."""

    def __init__(self):
        self.records = {}
        self._numbers = itertools.count(2)
        self._cache = {}
        run("mount", "-t", "tmpfs", "none", "/run")
        ip("link set lo up")
        # A bridge without an address of its own would change it with each pod.
        ip("link add bridge address 02:00:00:00:00:01 up type bridge")
        ip(f"address add {GATEWAY}/24 dev bridge")
        server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        server.bind((GATEWAY, 53))
        threading.Thread(target=self._serve_names, args=[server], daemon=True).start()

    def add(self):
        """Returns a namespace and its address, which no pod has had before."""
        number = next(self._numbers)
        space, address = f"pod{number}", f"10.244.0.{number}"
        ip(f"netns add {space}")
        ip(f"link add {space} master bridge up type veth peer eth0 netns {space}")
        ip(f"-n {space} address add {address}/24 dev eth0")
        ip(f"-n {space} link set eth0 up")
        ip(f"-n {space} link set lo up")
        return space, address

    def remove(self, space):
        ip(f"link delete {space}")
        ip(f"netns delete {space}")

    def _look_up(self, name):
        expiry, addresses = self._cache.get(name, (0, []))
        if expiry <= time.monotonic():
            addresses = [address for pod, address in self.records.items() if name in (SERVICE, f"{pod}.{SERVICE}")]
            self._cache[name] = (time.monotonic() + CACHE_S, addresses)
        return random.sample(addresses, len(addresses))

    def _serve_names(self, server):
        while True:
            query, client = server.recvfrom(512)
            labels, at = [], 12
            while length := query[at]:
                labels.append(query[at + 1:at + 1 + length].decode())
                at += length + 1
            found = self._look_up(".".join(labels))
            wants_ipv4 = query[at + 1:at + 3] == b"\0\1"
            answers = [b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, CACHE_S, 4) + socket.inet_aton(address)
                       for address in found if wants_ipv4]
            no_error, no_such_name = 0x8580, 0x8583
            head = struct.pack("!5H", no_error if found else no_such_name, 1, len(answers), 0, 0)
            server.sendto(query[:2] + head + query[12:at + 5] + b"".join(answers), client)
