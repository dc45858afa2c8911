"""Member a returns as b crashes, clients write, c loses its disk, and b comes back.

With a minimum of two copies every acknowledged write is there. With a minimum of one the same steps must lose some,
which shows that the test reaches the dangerous moment. The removal of c must then need force.
With a minimum of two it may need force too, as recovery.md says, if c was the last holder of a partition.
"""
import argparse
import contextlib
import itertools
import shutil

import processes
from clients import HttpClient, OutcomeUnknownError, RefusedError
from harness import require, say, wait_for
from harness.workers import Workers

LEASE_MS = 1000
PARTITIONS = 16
WRITERS = 8
MISSED_WRITES = 400
EXPOSED_WRITES = 30
VALUE = "v" * 1000
# So a needs some seconds to catch up.
MOVE_RATE = "100k"


class Writers:

    def __init__(self, node):
        self.acknowledged = []
        self._numbers = itertools.count()
        self._workers = Workers()
        for _ in range(WRITERS):
            self._workers.repeat(0.01, self._write, HttpClient(node))

    def wait_for_more(self, count):
        wanted = len(self.acknowledged) + count
        wait_for(f"{count} more writes are acknowledged", lambda: len(self.acknowledged) >= wanted)

    def stop(self):
        self._workers.stop()
        require(not self._workers.errors, self._workers.errors)

    def _write(self, client):
        key = f"key-{next(self._numbers)}"
        with contextlib.suppress(RefusedError, OutcomeUnknownError):
            client.put(key, VALUE)
            self.acknowledged.append(key)


def is_down(node, seen_by):
    return node.name in processes.members_in(seen_by.status(), "down")


def forget(node, through, query=""):
    """Returns "removed", "needs force", or None after any other refusal or failure."""
    with contextlib.closing(HttpClient(through)) as client, contextlib.suppress(RefusedError, OutcomeUnknownError):
        status, _, text = client.request("POST", f"/dht/forget?name={node}{query}", expected=(200, 409))
        say(text.strip())
        return "removed" if status == 200 else "needs force" if "the last current copy" in text else None
    return None


def count_lost_writes(dhtd, minimum):
    with processes.running(dhtd, LEASE_MS, PARTITIONS, on_disk=True) as nodes:
        for node in nodes:
            node.options += [f"--min-copies={minimum}", f"--move-rate={MOVE_RATE}"]
            node.start()
        wait_for("the nodes form a cluster", lambda: processes.is_healthy(nodes))
        a, b, c = nodes
        writers = Writers(c)
        a.kill()
        wait_for(f"{a} is down", lambda: is_down(a, c))
        writers.wait_for_more(MISSED_WRITES)
        b.kill()
        a.start()
        wait_for(f"{b} is down", lambda: is_down(b, c))
        writers.wait_for_more(EXPOSED_WRITES)
        c.kill()
        writers.stop()
        shutil.rmtree(c.data_directory)
        b.start()
        wait_for(f"only {c} is down", lambda: processes.members_in(a.status(), "down") == {c.name})
        if wait_for(f"the removal of {c} is decided", lambda: forget(c, a), pause=1) == "removed":
            require(minimum == 2, f"{c} was removed without force, although it had the last copy of some writes")
        else:
            wait_for(f"{c} is removed", lambda: forget(c, a, "&force=true") == "removed", pause=1)
        wait_for("all keys are served", lambda: a.status()["partitions"]["unserved"] == 0)
        with contextlib.closing(HttpClient(a)) as client:
            lost = sum(client.get(key) != VALUE for key in writers.acknowledged)
        say(f"with a minimum of {minimum}, {lost} of {len(writers.acknowledged)} acknowledged writes are lost")
        return lost


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    dhtd = parser.parse_args().dhtd
    require(count_lost_writes(dhtd, minimum=2) == 0, "acknowledged writes are lost")
    require(count_lost_writes(dhtd, minimum=1) > 0, "no write was on one copy")


if __name__ == "__main__":
    main()
