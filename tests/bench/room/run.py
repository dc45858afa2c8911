"""Takes well-filled clusters through a rolling restart, a leave and a crash, and fills and empties a disk.

It fails if a process ends, a read is wrong, a planned stop makes puts fail, or a new node does not restore all copies.
"""
import argparse
import os
import subprocess
import sys
import time

from harness import HOST, require, wait_for
from harness.nodes import Node
from harness.resp import error_code
from small_nodes import PATIENCE_S, SmallNodes, batches, check_values, own_row, pipeline, put

VALUE_BYTES = 20_000
OVERHEAD_BYTES = 50
QUIET_S = 3


class Trial:

    def __init__(self, site: SmallNodes, dht: str) -> None:
        self.site = site
        self.dht = dht
        self.nodes = [site.add()]
        self.nodes += [site.add(self.nodes[0]) for _ in range(2)]
        site.servers.wait_until_safe(self.nodes)
        self.entries = 0
        self.began = time.monotonic()

    def fill(self, percent: int) -> None:
        """Stops a twentieth below the refusal of puts, which a disk may reach first."""
        row = own_row(self.nodes[0])
        wanted = (percent - self.site.percent_used(self.nodes[0])) * (self.site.megabytes << 20) // 100
        self.entries = min(wanted, row["free_bytes"] * 19 // 20) * 3 // 2 // (VALUE_BYTES + OVERHEAD_BYTES)
        for numbers in batches(self.entries, VALUE_BYTES):
            wait_for("puts are accepted", lambda some=numbers: put(self.nodes[0], some, VALUE_BYTES))
        self.report("filled")

    def settle(self, may_lack_room: bool) -> None:
        """Reads until the map has come to rest."""
        revision, since, give_up = 0, time.monotonic(), time.monotonic() + PATIENCE_S
        while time.monotonic() - since < QUIET_S:
            require(time.monotonic() < give_up, "the cluster has not come to rest")
            self.site.servers.check()
            check_values(self.nodes[0], range(revision % 10, self.entries, self.entries // 10), VALUE_BYTES)
            status = self.nodes[0].status()
            waits = may_lack_room and any(warning["kind"] == "no_room_for_copies" for warning in status["warnings"])
            is_done = (waits and status["partitions"]["moving"] == 0) or self.nodes[0].is_safe_with(self.nodes)
            if not is_done or status["revision"] != revision:
                revision, since = status["revision"], time.monotonic()
            time.sleep(0.2)

    def require_puts(self) -> None:
        require(put(self.nodes[0], range(-100, 0), 10), "puts are refused")

    def report(self, step: str) -> None:
        used = ", ".join(str(self.site.percent_used(node)) for node in self.nodes)
        lacking = self.nodes[0].status()["partitions"]["under_replicated"]
        print(f"  {step:24} {time.monotonic() - self.began:4.0f} s   {used:>12} % used   {lacking:4} lack a copy",
              flush=True)
        self.began = time.monotonic()

    def restart_all(self) -> None:
        for _ in range(len(self.nodes)):
            node = self.nodes.pop(0)
            node.stop()
            self.require_puts()
            self.nodes.append(self.site.start(node.name, node.port, self.nodes[0]))
            self.settle(may_lack_room=False)
        self.report("rolling restart")

    def leave(self) -> None:
        node = self.nodes.pop()
        command = [self.dht, f"--server={HOST}:{node.port}", "leave", node.name]
        result = subprocess.run(command, capture_output=True, text=True, check=False)
        is_refused = result.returncode != 0
        if is_refused:
            require("would not fit" in result.stderr, result.stderr)
            subprocess.run([*command, "--force"], capture_output=True, check=True)
        node.stop()
        self.settle(may_lack_room=is_refused)
        self.require_puts()
        self.report("leave refused, forced" if is_refused else "leave")

    def crash(self) -> None:
        self.nodes.pop().kill()
        wait_for("the failover", lambda: self.nodes[0].status()["partitions"]["under_replicated"])
        self.settle(may_lack_room=True)
        self.report("crash")

    def add_node(self) -> None:
        self.nodes.append(self.site.add(self.nodes[0]))
        self.settle(may_lack_room=False)
        self.require_puts()
        self.report("new node")

    def run(self, percent: int) -> None:
        self.fill(percent)
        for step in (self.restart_all, self.leave, self.add_node, self.crash, self.add_node):
            step()
        for numbers in batches(self.entries, VALUE_BYTES):
            check_values(self.nodes[0], numbers, VALUE_BYTES)


def fill_and_empty(site: SmallNodes, node: Node, size: int, flushes: bool) -> None:
    count, refused_since = 0, None
    for numbers in batches(sys.maxsize, size):
        while not put(node, numbers, size):
            refused_since = refused_since or time.monotonic()
            if time.monotonic() - refused_since > QUIET_S:
                count = numbers.stop
                break
            time.sleep(0.1)
        if count:
            break
        refused_since = None
    full, began = site.percent_used(node), time.monotonic()
    check_values(node, range(0, count // 2, count // 100), size)
    for command in [("FLUSHALL",)] if flushes else (("DEL", *numbers) for numbers in batches(count, 500)):
        reply, = pipeline(node, [command])
        require(error_code(reply) is None, f"{command[0]} gives {reply!r}")
    require(pipeline(node, [("DBSIZE",)]) == [0], "entries are left")
    wait_for("the space returns", lambda: own_row(node)["used_bytes"] < count * size // 4, PATIENCE_S)
    require(put(node, range(1), size), "an empty table refuses puts")
    print(f"  {count * size >> 20} MiB of values of {size} bytes, {full} % used; "
          f"empty {time.monotonic() - began:.0f} s after the first {'FLUSHALL' if flushes else 'DEL'}", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("dht")
    parser.add_argument("--megabytes", type=int, default=1024, help="of each node; the machine needs five times that")
    parser.add_argument("--memory", type=int, nargs="*", default=[50, 70, 85], metavar="PERCENT")
    parser.add_argument("--disk", type=int, nargs="*", default=[50, 70, 85], metavar="PERCENT")
    parser.add_argument("--refill", type=int, nargs="*", default=[100_000, 500], metavar="VALUE_BYTES")
    parser.add_argument("--in-namespace", action="store_true", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not options.in_namespace:
        as_root = [] if os.geteuid() == 0 else ["--map-root-user"]
        os.execvp("unshare", ["unshare", "--mount", *as_root, sys.executable, "-B", *sys.argv, "--in-namespace"])
    for on_disk, levels in ((False, options.memory), (True, options.disk)):
        for percent in levels:
            print(f"{percent} % of {'the disks' if on_disk else 'the memory'}", flush=True)
            with SmallNodes(options.dhtd, options.megabytes, on_disk) as site:
                Trial(site, options.dht).run(percent)
    for size in options.refill:
        print("one disk, filled to the refusal and emptied", flush=True)
        with SmallNodes(options.dhtd, options.megabytes, on_disk=True) as site:
            node = site.add()
            for flushes in (False, True, False):
                fill_and_empty(site, node, size, flushes)


if __name__ == "__main__":
    main()
