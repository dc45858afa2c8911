"""Writes wait in the sockets of a paused node, or reach it after the pause. They must not replace later ones.

Usage: late_writes.py DHTD COUNTING_CLIENT [OPTION...]
"""
import contextlib
import os
import signal
import subprocess
import sys
import time

from harness import free_port, require
from harness.nodes import Servers
from harness.resp import Connection, encode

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


def pause(node):
    """Waits for the stop, because a request that the node begins before it has not waited in a socket."""
    node.process.send_signal(signal.SIGSTOP)
    os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)


def check_pause(servers, paused, other, least_s, hangs_up):
    requests = {f"{name}-{least_s}-{number}": make for name, make in REQUESTS.items() for number in range(KEYS)}
    with contextlib.ExitStack() as stack:
        accepted = {key: stack.enter_context(paused.http()) for key in list(requests)[::2]}
        require(paused.is_ready(), "the node does not serve")
        pause(paused)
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


def check_retransmission(servers, paused, other, sentinel_port):
    """After a pause of the whole machine, the clients' kernels send their requests again on the old connections."""
    with contextlib.ExitStack() as stack:
        connections = {name: stack.enter_context(paused.http()) for name in REQUESTS}
        subscriber = stack.enter_context(paused.redis())
        subscriber.call("SUBSCRIBE", "news")
        sentinel = stack.enter_context(Connection(sentinel_port))
        require(sentinel.call("PING") == "PONG", "the Sentinel does not answer")
        pause(paused)
        connections |= {f"{name}-queued": stack.enter_context(paused.http()) for name in REQUESTS}
        reader = stack.enter_context(paused.redis())
        reader.send(encode("ECHO", "waited"))
        time.sleep(2.5)
        paused.process.send_signal(signal.SIGCONT)
        require(reader.read_to_end() == b"$6\r\nwaited\r\n", "a request that has arrived gets no reply")
        require(not subscriber.read_to_end(), "a subscriber gets more than the end of its connection")
        servers.wait_until_safe(servers.all)
        for key, connection in connections.items():
            connection.try_send(REQUESTS[key.removesuffix("-queued")](key))
            require(not connection.read_to_end(), f"the old connection of {key} is still served")
            require(other.request("GET", f"/kv/{key}").status == 404, f"a late write was applied to {key}")
        require(sentinel.call("PING") == "PONG", "a connection that takes no writes has ended")
    with paused.redis() as fresh:
        require(fresh.call("SET", "fresh", 1) == "OK", "a write on a new connection is refused")


@contextlib.contextmanager
def counting_client(servers, node):
    """A dht::Client that knows only this node at first. It must outlast the block, and count each increment once."""
    def counters():
        return [int(servers.all[0].request("POST", f"/kv/client{number}?add=0").body) for number in range(KEYS)]

    def wait_for_progress():
        before = counters()
        servers.wait_for("the client counts", lambda: all(map(int.__gt__, counters(), before)))

    command = [sys.argv[2], node.address, str(KEYS), "60000"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
        wait_for_progress()
        yield
        wait_for_progress()
        endings = client.communicate()[0].splitlines()
    require(endings == [f"client{number} {count} 0 0" for number, count in enumerate(counters())], endings)


def main():
    with Servers(sys.argv[1]) as servers:
        options = ["--lua", "--threads=1", "--partitions=16", *sys.argv[3:]]
        other, _ = servers.start_cluster(2, *options)
        sentinel_port = free_port()
        paused = servers.start_node(*options, f"--sentinel-port={sentinel_port}", join=other)
        servers.wait_until_safe(servers.all)
        check_pause(servers, paused, other, 2, hangs_up=True)
        check_pause(servers, paused, other, 6, hangs_up=False)
        with counting_client(servers, paused):
            check_retransmission(servers, paused, other, sentinel_port)


if __name__ == "__main__":
    main()
