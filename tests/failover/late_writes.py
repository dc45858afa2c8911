"""Writes wait in the sockets of a paused node. When it continues, they must not replace later ones.

Usage: late_writes.py DHTD [OPTION...]
"""
import contextlib
import signal
import sys
import time

from harness import require
from harness.nodes import Servers
from harness.resp import encode

KEYS = 6  # of each case, so that the paused node is the primary of some
SCRIPT = "return redis.call('SET', KEYS[1], 'pending')"


def put(key, value=b"pending"):
    return b"PUT /kv/%b HTTP/1.1\r\nHost: localhost\r\nContent-Length: %d\r\n\r\n%b" % (key.encode(), len(value), value)


REQUESTS = {
    "put": put,
    "large": lambda key: put(key, b"x" * 500_000),
    "backlog": lambda key: encode("SET", key, "x" * 1000) * 400,
    "set": lambda key: encode("SET", key, "pending"),
    "pipeline": lambda key: encode("GET", key) + encode("APPEND", key, "x") * 3,
    "exec": lambda key: encode("MULTI") + encode("SET", key, "pending") + encode("EXEC"),
    "script": lambda key: encode("EVAL", SCRIPT, 1, key),
}


def check_pause(servers, paused, other, least_s, hangs_up):
    requests = {f"{name}-{least_s}-{number}": make for name, make in REQUESTS.items() for number in range(KEYS)}
    with contextlib.ExitStack() as stack:
        accepted = {key: stack.enter_context(paused.http()) for key in list(requests)[::2]}
        require(paused.is_ready(), "the node does not serve")
        paused.process.send_signal(signal.SIGSTOP)
        end = time.monotonic() + least_s
        for key, make in requests.items():
            connection = accepted.get(key) or stack.enter_context(paused.http())
            connection.send(make(key))
            if hangs_up:
                connection.close()
        for key in requests:
            servers.wait_for("a later write succeeds",
                             lambda key=key: other.request("PUT", f"/kv/{key}", "paid").status in (200, 201, 204))
        time.sleep(max(0, end - time.monotonic()))
        paused.process.send_signal(signal.SIGCONT)
        servers.wait_until_safe(servers.all)
        replaced = [key for key in requests if paused.get(f"/kv/{key}") != b"paid"]
        require(not replaced, f"late writes were applied to {replaced}")


def main():
    with Servers(sys.argv[1]) as servers:
        other, _, paused = servers.start_cluster(3, "--lua", "--threads=1", "--partitions=16", *sys.argv[2:])
        with paused.redis() as idle:
            check_pause(servers, paused, other, 2, hangs_up=True)
            check_pause(servers, paused, other, 6, hangs_up=False)
            require(idle.call("SET", "fresh", 1) == "OK", "a write that came after the pause is refused")


if __name__ == "__main__":
    main()
