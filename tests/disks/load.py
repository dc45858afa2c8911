"""Writes entries, and requires that each read returns the last acknowledged write."""
import base64
import itertools
import json
import random

from harness import require

# The load goes on with another node after so many seconds. The outcome of the request is then unknown.
TIMEOUT_S = 3


def random_value(size):
    """Hardly compressible, so the size of the files is known."""
    return base64.b64encode(random.randbytes(size * 3 // 4)).decode()


def encode(lines):
    return "".join(json.dumps(line) + "\n" for line in lines)


def write_line(key, value):
    """The value None deletes the key."""
    return {"op": "delete", "key": key} if value is None else {"op": "put", "key": key, "value": value}


def results_of(answer, count):
    """One result for each line of a batch: None if the line has failed, as it may during an outage."""
    require(answer.status in (None, 200, 503, 504), f"a batch gets {answer}")
    lines = answer.json_lines() if answer.status == 200 else []
    results = [line if line["status"] < 300 or line["status"] == 404 else None for line in lines]
    return results + [None] * (count - len(results))


def check_read(key, result, allowed):
    value = result.get("value")
    require(value in allowed, f"an acknowledged write is lost: {key} is {value!r:.40}, and not in {allowed!r:.90}")


class Load:
    """Each step writes one key and reads one key, at any running node."""

    def __init__(self, nodes):
        self.allowed = {}
        self.acknowledged = 0
        self._nodes = nodes
        self._clients = {}
        self._new_keys = (f"load-{number}" for number in itertools.count())
        self._keys = list(itertools.islice(self._new_keys, 30))

    def step(self):
        if running := [node for node in self._nodes if node.must_run]:
            self._write(random.choice(running))
            key = random.choice(list(self.allowed))
            if result := self._send(random.choice(running), {"op": "get", "key": key}):
                check_read(key, result, self.allowed[key])

    def close(self):
        for client in self._clients.values():
            client.close()

    def _write(self, node):
        index = random.randrange(len(self._keys))
        key, value = self._keys[index], random_value(20) if random.randrange(5) else None
        if self._send(node, write_line(key, value)):
            self.allowed[key] = {value}
            self.acknowledged += 1
        else:
            # The write may still be applied at any time, so the key gets no other write.
            self.allowed.setdefault(key, {None}).add(value)
            self._keys[index] = next(self._new_keys)

    def _send(self, node, line):
        try:
            if node not in self._clients:
                self._clients[node] = node.http(timeout=TIMEOUT_S)
            return results_of(self._clients[node].request("POST", "/batch", encode([line])), 1)[0]
        except OSError:
            if node in self._clients:
                self._clients.pop(node).close()
            return None
