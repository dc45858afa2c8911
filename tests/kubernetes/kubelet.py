"""A stand-in for the kubelets of all machines. It runs what the API server assigns to them, and reports readiness."""
import os
import pathlib
import re
import signal
import subprocess
import threading
import time

from harness import require, say
from harness.clients import request
from harness.workers import Workers
from network import GATEWAY, run

PODS = "/api/v1/namespaces/default/pods"
ENDPOINTS = "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name=dhtd"
MISSING_IMAGE = "missing"
PORT = 9876


class Pod:

    def __init__(self, name, spec, volume):
        self.name, self.spec, self.volume = name, spec, volume
        self.container = spec["containers"][0]
        self.space = self.address = self.process = None
        self.is_ready = self.is_ending = self.is_gone = False

    def is_running(self):
        return self.process is not None and self.process.poll() is None

    def signal(self, number):
        pid = self.process.pid
        os.kill(int(pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text()), number)

    def arguments(self):
        fields = {"metadata.name": self.name, "metadata.namespace": "default", "spec.nodeName": self.spec["nodeName"]}
        values = {entry["name"]: fields[entry["valueFrom"]["fieldRef"]["fieldPath"]] for entry in self.container["env"]}
        return [re.sub(r"\$\((\w+)\)", lambda name: values[name[1]], word) for word in self.container["args"]]

    def probe(self):
        path = self.container["readinessProbe"]["httpGet"]["path"]
        is_ready = self.is_running() and request("GET", path, host=self.address, port=PORT, timeout=1,
                                                 excused=OSError).status == 200
        if is_ready != self.is_ready and not self.is_ending:
            say(f"{self.name} is {'ready' if is_ready else 'not ready'}")
        self.is_ready = is_ready


class Kubelet:
    """`before_start` is called with each new pod."""

    def __init__(self, plane, network, dhtd, secret, directory):
        self.before_start = lambda _: None
        self._plane, self._network, self._dhtd, self._secret, self._directory = plane, network, dhtd, secret, directory
        self._pods = {}
        self._dead_machines = set()
        self._workers = Workers()
        self._workers.repeat(0.4, self._follow_all)
        self._workers.repeat(1, lambda: [pod.probe() for pod in self.pods()])

    def close(self):
        self._workers.stop()
        for pod in self.pods():
            if pod.is_running():
                pod.signal(signal.SIGKILL)

    def check(self):
        require(not self._workers.errors, "".join(self._workers.errors))

    def pods(self):
        return [pod for pod in list(self._pods.values()) if not pod.is_gone]

    def pod(self, name):
        return next(pod for pod in self.pods() if pod.name == name)

    def endpoints(self):
        return [pod for pod in self.pods() if pod.is_ready and not pod.is_ending]

    def kill_machine_of(self, pod):
        """Its packets get no answer, and its pod stays in the API server."""
        self._dead_machines.add(pod.spec["nodeName"])
        run("ip", "link", "set", pod.space, "down")
        pod.signal(signal.SIGKILL)
        pod.process.wait()

    def revive_machine_of(self, pod):
        self._network.remove(pod.space)
        self._start(pod)
        self._dead_machines.remove(pod.spec["nodeName"])

    def _start(self, pod):
        pod.space, pod.address = self._network.add()
        say(f"{pod.name} starts on {pod.spec['nodeName']} at {pod.address}")
        if pod.container["image"] == MISSING_IMAGE:
            return
        security = pod.spec["securityContext"]
        (pod.volume / "lost+found").mkdir(parents=True, exist_ok=True)
        for folder in (pod.volume, self._secret):
            run("chgrp", "-R", security["fsGroup"], folder)
            run("chmod", "-R", "g+rwX" if folder == pod.volume else "g+rX", folder)
        self.before_start(pod)
        memory_bytes = int(pod.container["resources"]["limits"]["memory"].removesuffix("Mi")) << 20
        command = ["ip", "netns", "exec", pod.space, "unshare", "--mount", "--uts", "--pid", "--fork", "sh",
                   pathlib.Path(__file__).with_name("container.sh"), self._directory / pod.space, self._dhtd,
                   pod.volume, self._secret, security["runAsUser"], memory_bytes, pod.name, pod.address, GATEWAY,
                   *pod.arguments()]
        with open(self._directory / f"{pod.name}.log", "ab") as log:
            pod.process = subprocess.Popen([str(word) for word in command], stdout=log, stderr=log,
                                           env={"PATH": "/usr/sbin:/usr/bin"})

    def _end(self, pod):
        say(f"{pod.name} is deleted")
        if pod.is_running():
            run(*pod.container["lifecycle"]["preStop"]["exec"]["command"])
            pod.signal(signal.SIGTERM)
            code = pod.process.wait()
            say(f"{pod.name} has ended with exit code {code}")
            if code != 0:
                self._workers.errors.append(f"{pod.name} has ended with exit code {code}")
        self._network.remove(pod.space)
        pod.is_gone = True

    def _follow_all(self):
        for item in (self._plane.call("GET", PODS + "?labelSelector=app=dhtd") or {}).get("items", []):
            if item["spec"].get("nodeName"):
                self._follow(item["metadata"], item["spec"], item["status"])
        if slices := self._plane.call("GET", ENDPOINTS):
            self._network.records = {end["hostname"]: end["addresses"][0] for part in slices["items"]
                                     for end in part.get("endpoints") or [] if end["conditions"]["ready"]}

    def _follow(self, metadata, spec, status):
        name, uid = metadata["name"], metadata["uid"]
        if uid not in self._pods:
            claim = self._plane.call("GET", f"/api/v1/namespaces/default/persistentvolumeclaims/data-{name}")
            pod = Pod(name, spec, self._directory / claim["spec"]["volumeName"])
            self._start(pod)
            self._pods[uid] = pod
        pod = self._pods[uid]
        if pod.is_gone:
            self._plane.call("DELETE", f"{PODS}/{name}", {"gracePeriodSeconds": 0, "preconditions": {"uid": uid}})
            return
        if spec["nodeName"] not in self._dead_machines and not pod.is_ending:
            require(pod.process is None or pod.is_running(), f"{name} has ended by itself")
            if "deletionTimestamp" in metadata:
                pod.is_ending = True
                threading.Thread(target=self._end, args=[pod], daemon=True).start()
        ready = {"type": "Ready", "status": str(pod.is_ready)}
        is_reported = any(ready.items() <= condition.items() for condition in status.get("conditions", []))
        if not is_reported or status.get("podIP") != pod.address:
            ready["lastTransitionTime"] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
            self._plane.call("PATCH", f"{PODS}/{name}/status", {"metadata": {"uid": uid}, "status": {
                "phase": "Running" if pod.process else "Pending", "podIP": pod.address,
                "podIPs": [{"ip": pod.address}], "conditions": [ready]}})
