"""A real etcd, API server, controller manager and scheduler. The programs and kubectl must be in PATH."""
import json
import os
import ssl
import subprocess

from harness import require
from harness.clients import request
from network import GATEWAY, run

API_PORT = 6443
TOKEN = "only-for-this-test"
MACHINES = [f"machine-{letter}" for letter in "abcdef"]
VOLUMES = 8
CONTROLLERS = "statefulset,endpointslice,disruption,serviceaccount,persistentvolume-binder,pvc-protection," \
              "garbagecollector,job,cronjob"


def kubectl(words, text=None):
    return run("kubectl", *words.split(), input=text)


class ControlPlane:

    def __init__(self, servers):
        self._servers = servers
        self._start_api_server(servers.directory)
        shared = [f"--kubeconfig={os.environ['KUBECONFIG']}", "--leader-elect=false", "--secure-port=0"]
        servers.launch("controllers", ["kube-controller-manager", *shared, f"--controllers={CONTROLLERS}"])
        # The scheduler may miss that a pod's claim was bound, and would look again only after five minutes.
        servers.launch("scheduler", ["kube-scheduler", *shared, "--pod-max-in-unschedulable-pods-duration=2s"])
        room = {"cpu": "4", "memory": "8Gi", "pods": "110"}
        for name in MACHINES:
            self._create("nodes", {"name": name, "labels": {"kubernetes.io/hostname": name}}, status={
                "capacity": room, "allocatable": room, "conditions": [{"type": "Ready", "status": "True"}]})
        for number in range(VOLUMES):
            self._create("persistentvolumes", {"name": f"volume-{number}"}, spec={
                "capacity": {"storage": "100Gi"}, "accessModes": ["ReadWriteOnce"], "hostPath": {"path": "/unused"}})
        servers.wait_for("the service account exists",
                         lambda: self.call("GET", "/api/v1/namespaces/default/serviceaccounts/default"), pause=1)
        kubectl("label namespace default pod-security.kubernetes.io/enforce=restricted "
                "pod-security.kubernetes.io/warn=restricted")

    def call(self, method, path, body=None):
        """Returns the answer's object, or None after an error."""
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        answer = request(method, path, json.dumps(body) if body else b"", {"Content-Type": kind}, port=API_PORT,
                         token=TOKEN, tls=self._tls, excused=OSError)
        return json.loads(answer.body) if answer.status in (200, 201, 202) else None

    def _create(self, kind, metadata, **fields):
        require(self.call("POST", f"/api/v1/{kind}", {"metadata": metadata, **fields}), f"cannot create {metadata}")

    def _start_api_server(self, root):
        run("openssl", "genrsa", "-out", root / "account.key", 2048)
        (root / "users").write_text(f"{TOKEN},admin,1,system:masters\n")
        etcd = "http://127.0.0.1:2379"
        self._servers.launch("etcd", ["etcd", f"--data-dir={root}/etcd", f"--listen-client-urls={etcd}",
                                      f"--advertise-client-urls={etcd}", "--listen-peer-urls=http://127.0.0.1:2380"])
        self._servers.launch("api-server", [
            "kube-apiserver", f"--etcd-servers={etcd}", f"--cert-dir={root}/api", "--bind-address=127.0.0.1",
            f"--advertise-address={GATEWAY}", "--endpoint-reconciler-type=none", f"--token-auth-file={root}/users",
            f"--service-account-key-file={root}/account.key", f"--service-account-signing-key-file={root}/account.key",
            "--service-account-issuer=test", "--service-cluster-ip-range=10.96.0.0/24", "--authorization-mode=RBAC",
            "--disable-admission-plugins=TaintNodesByCondition"])
        self._servers.wait_for("the API server has its key", (root / "api/apiserver.key").exists)
        certificate = root / "api/apiserver.crt"
        self._tls = ssl.create_default_context(cafile=certificate)
        os.environ.update(KUBECONFIG=f"{root}/kubeconfig", KUBECACHEDIR=f"{root}/cache")
        kubectl(f"config set-cluster test --server=https://127.0.0.1:{API_PORT} --certificate-authority={certificate}")
        kubectl(f"config set-credentials test --token={TOKEN}")
        kubectl("config set-context test --cluster=test --user=test")
        kubectl("config use-context test")
        self._servers.wait_for("the API server is ready", lambda: subprocess.run(
            ["kubectl", "get", "--raw", "/readyz"], capture_output=True, check=False).returncode == 0, pause=1)
