#!/usr/bin/env python3
"""Runs examples/deploy/kubernetes.yaml under the controllers of Kubernetes, with names that are cached for 30 s.

Usage: sh run.sh PYTHON DHTD [CASE...]

The API server, the controller manager, the scheduler and etcd are real. The kubelet, the container runtime, the name
server and the choice of a ready pod for each request are stand-ins. Clients must see no failed write, and must wait at
most two leases.
"""
import contextlib
import itertools
import json
import pathlib
import random
import re
import sys
import time

from control_plane import ControlPlane, kubectl
from harness import require, say
from harness.clients import request
from harness.nodes import Servers
from harness.workers import Workers
from kubelet import MISSING_IMAGE, PORT, Kubelet
from network import Network, run
from support import RECIPES, Credentials, commands_of

LONGEST_WAIT_S = 2
WRITERS = 4
PATIENCE_S = 300
# Longer than a stop waits without progress.
DEAD_MACHINE_S = 75


class Site:

    def __init__(self, servers):
        self.servers = servers
        credentials = Credentials("kubernetes.yaml", servers.dhtd, servers.directory)
        self._login = credentials.login("ADMIN")
        network = Network()
        self.plane = ControlPlane(servers)
        self.kubelet = servers.enter_context(contextlib.closing(
            Kubelet(self.plane, network, servers.dhtd, credentials.directory, servers.directory)))
        self.acknowledged = []
        self._numbers = itertools.count()

    def apply(self, name="kubernetes.yaml", image="dhtd"):
        recipe = (RECIPES / name).read_text(encoding="utf-8").replace("image: dhtd", f"image: {image}")
        kubectl("apply --validate=strict --warnings-as-errors -f -", recipe)

    def request(self, method, path, body=b""):
        pods = self.kubelet.endpoints()
        require(pods, "no pod is ready")
        return request(method, path, body, host=random.choice(pods).address, port=PORT, **self._login)

    def wait_for(self, what, condition):
        self.servers.wait_for(what, lambda: self.kubelet.check() or condition(), pause=0.5)

    def keep(self, what, condition, seconds):
        end = time.monotonic() + seconds
        self.wait_for(what, lambda: require(condition(), f"no longer true: {what}") or time.monotonic() > end)

    def wait_until_whole(self, count=3):
        def is_rolled_out():
            found = self.plane.call("GET", "/apis/apps/v1/namespaces/default/statefulsets/dhtd")
            status = found["status"]
            return (status.get("observedGeneration") == found["metadata"]["generation"]
                    and status.get("updatedReplicas") == status.get("readyReplicas") == status["replicas"] == count
                    and len(self.kubelet.endpoints()) == len(self.kubelet.pods()) == count)

        def is_whole():
            status = json.loads(self.request("GET", "/dht/status").body)
            require("possible_loss" not in status, status.get("possible_loss"))
            return (len(status["members"]) == count and not status["copy_faults"]
                    and self.request("GET", "/dht/safe-to-stop").status == 200)

        self.wait_for(f"{count} pods are ready, and have all copies", lambda: is_rolled_out() and is_whole())

    def replace(self, name, command):
        pod = self.kubelet.pod(name)
        command()
        self.wait_for(f"{name} has ended", lambda: pod.is_gone)
        self.wait_until_whole()

    @contextlib.contextmanager
    def writing(self):
        waits_s = []

        def write():
            key, began = next(self._numbers), time.monotonic()
            answer = self.request("PUT", f"/kv/{key}", "value")
            waits_s.append(time.monotonic() - began)
            require(answer.status == 201, f"a write gets {answer}")
            self.acknowledged.append(key)

        workers = Workers()
        for _ in range(WRITERS):
            workers.repeat(0.4, write)
        try:
            yield
        finally:
            workers.stop()
        require(not workers.errors, "".join(workers.errors))
        say(f"{len(waits_s)} writes; the longest has taken {max(waits_s):.2f} s")
        require(max(waits_s) <= LONGEST_WAIT_S, "a write has waited for more than two leases")


def start_with_wrong_image(site):
    site.apply(image=MISSING_IMAGE)
    site.wait_for("the pods exist", lambda: len(site.kubelet.pods()) == 3)
    site.apply()
    kubectl(re.search(r"^kubectl (delete pod .*)", commands_of("kubernetes.yaml"), re.M)[1])
    site.wait_until_whole()
    site.apply("kubernetes-backup.yaml")
    kubectl("create job now --from=cronjob/dht-backup --warnings-as-errors")


def rollout(site):
    with site.writing():
        site.replace("dhtd-0", lambda: kubectl("rollout restart statefulset/dhtd"))


def rollout_beside_dead_pod(site):
    dead, waiting = site.kubelet.pod("dhtd-0"), site.kubelet.pod("dhtd-2")
    site.kubelet.kill_machine_of(dead)
    site.wait_for("the others have taken over", lambda: len(site.kubelet.endpoints()) == 2 and sum(
        member["state"] == "down" and member["primary"] == 0
        for member in json.loads(site.request("GET", "/dht/status").body)["members"]) == 1)
    with site.writing():
        kubectl("rollout restart statefulset/dhtd")
        site.wait_for("dhtd-2 is deleted", lambda: waiting.is_ending)
        site.keep("dhtd-2 runs", waiting.is_running, DEAD_MACHINE_S)
        site.replace("dhtd-0", lambda: site.kubelet.revive_machine_of(dead))


def drain(site):
    machine = site.kubelet.pod("dhtd-1").spec["nodeName"]
    with site.writing():
        site.replace("dhtd-1", lambda: kubectl(f"drain {machine} --pod-selector=app=dhtd"))
    require(site.kubelet.pod("dhtd-1").spec["nodeName"] != machine, "the pod has not moved")
    kubectl(f"uncordon {machine}")


def damaged_pod(site):
    def damage(pod):
        site.kubelet.before_start = lambda _: None
        manifest = next(pod.volume.glob("dhtd/MANIFEST-*"))
        manifest.write_bytes(bytes(byte ^ 1 for byte in manifest.read_bytes()))

    site.kubelet.before_start = damage
    with site.writing():
        site.replace("dhtd-2", lambda: kubectl("delete pod dhtd-2 --wait=false"))
    require("damaged data directory" in (site.servers.directory / "dhtd-2.log").read_text(), "nothing was replaced")


def lost_claim(site):
    volume = site.kubelet.pod("dhtd-1").volume
    with site.writing():
        site.replace("dhtd-1", lambda: kubectl("delete pvc/data-dhtd-1 pod/dhtd-1 --wait=false"))
    require(site.kubelet.pod("dhtd-1").volume != volume, "the pod still has its volume")


def grow_and_shrink(site):
    with site.writing():
        kubectl("scale statefulset/dhtd --replicas=5")
        site.wait_until_whole(5)
        for count in (4, 3):
            pod = site.kubelet.pod(f"dhtd-{count}")
            kubectl(f"scale statefulset/dhtd --replicas={count}")
            site.wait_for(f"{pod.name} has ended", lambda pod=pod: pod.is_gone)
            answer = site.request("POST", f"/dht/forget?name={pod.name}")
            require(answer.status == 200, f"forget gets {answer}")
            kubectl(f"delete pvc data-{pod.name}")
            site.wait_until_whole(count)


def delete_all(site):
    began = time.monotonic()
    kubectl("delete statefulset dhtd")
    site.wait_for("all pods have ended", lambda: not site.kubelet.pods())
    require(time.monotonic() - began < 60, "the pods have waited for each other")
    site.apply()
    site.wait_until_whole()


CASES = {case.__name__: case for case in (rollout, rollout_beside_dead_pod, drain, damaged_pod, lost_claim,
                                          grow_and_shrink, delete_all)}


def print_logs(directory):
    for log in sorted(directory.glob("dhtd-*.log")):
        print(f"--- {log.name}", *log.read_text(errors="replace").splitlines()[-60:], sep="\n")


def main():
    if len(sys.argv) < 2 or not set(sys.argv[2:]) <= CASES.keys():
        sys.exit(__doc__)
    run("mount", "-t", "tmpfs", "none", "/mnt")  # a busy disk must not decide the waits
    with Servers(pathlib.Path(sys.argv[1]).resolve(), parent="/mnt", patience=PATIENCE_S) as servers:
        servers.push(lambda failure, *_: print_logs(servers.directory) if failure else None)
        site = Site(servers)
        start_with_wrong_image(site)
        for name in sys.argv[2:] or CASES:
            say(f"--- {name}")
            CASES[name](site)
        keys = "".join(json.dumps({"op": "get", "key": str(key)}) + "\n" for key in site.acknowledged)
        found = site.request("POST", "/batch", keys).json_lines()
        require([line.get("value") for line in found] == ["value"] * len(site.acknowledged), "a write is lost")


if __name__ == "__main__":
    main()
