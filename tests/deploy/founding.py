#!/usr/bin/env python3
"""Starts nodes as people start them, with names and networks that are not ready yet: they must become one cluster.

Usage: unshare --user --map-root-user --net --mount founding.py DHTD
"""
import pathlib
import sys
import tempfile
import time

from check_recipes import Machines, Service, run, started, wait_for_cluster
from harness import require, wait_for
from support import get

OPEN_TO_ALL = ["--host=0.0.0.0", "--insecure"]


def check_nobody_there(dhtd, machines, directory):
    """A node whose peers are not there refuses clients, so that no lock is granted and no write is lost."""
    late = Service("late", ["late"], ["--name=late", *OPEN_TO_ALL, "--advertise=late:9876", "--join=first:9876"])
    first = Service("first", ["first"], ["--name=first", *OPEN_TO_ALL, "--advertise=first:9876"])
    with started([late], dhtd, machines.addresses, directory, names=[late, first]):
        time.sleep(1)
        for path in ("/readyz", "/db/key"):
            require(get(machines.addresses[0], 9876, path)[0] == 503, f"a node without a cluster answers {path}")
        with started([first], dhtd, machines.addresses[1:], directory, names=[late, first]):
            status = wait_for("an answer", lambda: get(machines.addresses[1], 9876, "/db/key", "PUT", "value")[0], 10)
            require(status == 200, "the first node takes no write")
            wait_for_cluster([late, first], machines.addresses)
            require(get(machines.addresses[0], 9876, "/db/key")[1] == "value", "the late node does not have the entry")


def check_halves(dhtd, machines, directory):
    """Four nodes with one list, of which the first two and the last two cannot see each other at first."""
    names = ["a", "b", "c", "d"]
    nodes = [Service(name, [name], [f"--name={name}", *OPEN_TO_ALL, f"--advertise={name}:9876",
                                    "--join=a:9876,b:9876,c:9876,d:9876"]) for name in names]
    run("ip link add other type bridge")
    run("ip link set other up")
    for link in ("link3", "link4"):
        run(f"ip link set {link} master other")
    with started(nodes, dhtd, machines.addresses, directory):
        time.sleep(4)
        for address in machines.addresses[:2]:
            require(get(address, 9876, "/readyz")[0] == 503, "two of four nodes have founded a cluster")
        for link in ("link3", "link4"):
            run(f"ip link set {link} master bridge")
        wait_for_cluster(nodes, machines.addresses)


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    machines = Machines(4)
    for check in (check_nobody_there, check_halves):
        with tempfile.TemporaryDirectory() as directory:
            check(sys.argv[1], machines, pathlib.Path(directory))
        print(f"{check.__doc__.splitlines()[0]} OK")


if __name__ == "__main__":
    main()
