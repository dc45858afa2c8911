#!/usr/bin/env python3
"""Starts the nodes of each recipe for containers in examples/deploy, without Docker and Kubernetes.

Usage: unshare --user --map-root-user --net --mount check_recipes.py DHTD

Each node runs in a network namespace of its own, with the options, the environment and the host names that the recipe
gives it, and with the credentials that the recipe's commands make. The nodes must form one cluster, pass the recipe's
health checks, refuse strangers, and take a new token. The settings that only Docker or Kubernetes can follow
are compared with what dhtd needs.
"""
import contextlib
import dataclasses
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tempfile

import yaml

from harness import require, wait_for
from harness.nodes import Servers
from support import RECIPES, Credentials, commands_of, get

CREDENTIALS = "/etc/dhtd"
# dhtd's wait for a hand-over without progress, and time for its last answers.
LONGEST_STOP = 65


@dataclasses.dataclass
class Service:
    """What a recipe says about one node."""
    name: str
    host_names: list
    arguments: list
    port: int = 9876
    environment: dict = dataclasses.field(default_factory=dict)
    health_command: list = dataclasses.field(default_factory=list)
    health_paths: list = dataclasses.field(default_factory=list)


def compose_nodes():
    recipe = yaml.safe_load((RECIPES / "compose.yaml").read_text(encoding="utf-8"))
    for name, service in recipe["services"].items():
        require(int(service["stop_grace_period"].rstrip("s")) >= LONGEST_STOP, "stop_grace_period is too short")
        health = service["healthcheck"]["test"]
        require(health[0] == "CMD" and health[-1].endswith("/healthz"), "the health check must ask /healthz")
        volume = re.search(rf"docker run .*-v (\S+):{CREDENTIALS} ", commands_of("compose.yaml"))[1]
        require(f"{volume}:{CREDENTIALS}:ro" in service["volumes"], "the credentials are not mounted")
        require(recipe["volumes"][volume]["external"], "Compose would make another volume for the credentials")
        yield Service(name, [name, *service["networks"]["default"]["aliases"]],
                      shlex.split(service["command"]),
                      port=int(service["ports"][0].split(":")[-1]),
                      environment=service["environment"],
                      health_command=health[1:])


def check_secret_volume(pod):
    mount = next(mount for mount in pod["containers"][0]["volumeMounts"] if mount["mountPath"] == CREDENTIALS)
    secret = next(volume["secret"] for volume in pod["volumes"] if volume["name"] == mount["name"])
    require("subPath" not in mount, "files of a subPath are never updated")
    require(f"secret generic {secret['secretName']} " in commands_of("kubernetes.yaml"), "no command makes the Secret")
    require(secret["defaultMode"] == 0o440 and "fsGroup" in pod["securityContext"], "the Secret has wrong rights")


def kubernetes_nodes():
    objects = {}
    for item in yaml.safe_load_all((RECIPES / "kubernetes.yaml").read_text(encoding="utf-8")):
        objects[item["kind"], item["metadata"]["name"]] = item["spec"]
    nodes = objects["StatefulSet", "dhtd"]
    peers = objects["Service", nodes["serviceName"]]
    clients = objects["Service", "dhtd-clients"]
    pod = nodes["template"]["spec"]
    container = pod["containers"][0]
    labels = nodes["template"]["metadata"]["labels"]
    require(nodes["podManagementPolicy"] == "Parallel", "podManagementPolicy must be Parallel")
    require(peers["clusterIP"] == "None", "the name must have the addresses of the pods")
    require(peers["publishNotReadyAddresses"], "nodes must find pods that are not ready")
    require(not clients.get("publishNotReadyAddresses"), "clients must find only pods that are ready")
    require(peers["selector"] == clients["selector"] == nodes["selector"]["matchLabels"] == labels, "labels differ")
    require(pod["terminationGracePeriodSeconds"] >= LONGEST_STOP, "terminationGracePeriodSeconds is too short")
    require(pod["enableServiceLinks"] is False, "variables of services would be taken for options")
    probes = {kind: container[kind]["httpGet"]["path"] for kind in ("readinessProbe", "livenessProbe")}
    require(probes == {"readinessProbe": "/readyz", "livenessProbe": "/healthz"}, f"wrong probes: {probes}")
    require(container["startupProbe"]["httpGet"]["path"] == "/healthz", "the start must not depend on other nodes")
    for kind in ("startupProbe", "livenessProbe"):
        grace = container[kind].get("terminationGracePeriodSeconds", pod["terminationGracePeriodSeconds"])
        require(grace <= LONGEST_STOP, f"a node that fails its {kind} is killed only after {grace} s")
    require(clients["ports"][0]["port"] == container["ports"][0]["containerPort"], "ports differ")
    check_secret_volume(pod)

    for number in range(nodes["replicas"]):
        fields = {"metadata.name": f"dhtd-{number}", "metadata.namespace": "default", "spec.nodeName": f"vm{number}"}
        variables = {entry["name"]: fields[entry["valueFrom"]["fieldRef"]["fieldPath"]] for entry in container["env"]}
        yield Service(fields["metadata.name"],
                      [f"dhtd-{number}.{nodes['serviceName']}.default.svc", nodes["serviceName"]],
                      [re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], text) for text in container["args"]],
                      port=container["ports"][0]["containerPort"],
                      health_paths=list(probes.values()))


class Machines:
    """Network namespaces, which reach each other and this process over a bridge."""

    def __init__(self, count):
        run("mount -t tmpfs none /run")
        run("ip link add bridge type bridge")
        run("ip address add 192.0.2.254/24 dev bridge")
        run("ip link set bridge up")
        self.addresses = [f"192.0.2.{i}" for i in range(1, count + 1)]
        for address in self.addresses:
            link = f"link{address.split('.')[-1]}"
            run(f"ip netns add {address}")
            run(f"ip link add {link} type veth peer name eth0 netns {address}")
            run(f"ip link set {link} master bridge up")
            run(f"ip -n {address} address add {address}/24 dev eth0")
            run(f"ip -n {address} link set eth0 up")
            run(f"ip -n {address} link set lo up")


def run(command):
    subprocess.run(command.split(), check=True)


@contextlib.contextmanager
def started(nodes, dhtd, addresses, directory, names=None):
    """Runs the nodes, one at each address. The host names of all `names` are known, by default those of `nodes`."""
    hosts = directory / f"hosts-{nodes[0].name}"
    known = names or nodes
    first = addresses if known is nodes else [f"192.0.2.{i}" for i in range(1, len(known) + 1)]
    hosts.write_text("127.0.0.1 localhost\n" + "".join(f"{address} {' '.join(node.host_names)}\n"
                                                       for node, address in zip(known, first)),
                     encoding="utf-8")
    with Servers(dhtd) as servers:
        for node, address in zip(nodes, addresses):
            (directory / node.name).mkdir()
            arguments = [text.replace("/data", f"{directory}/{node.name}") for text in node.arguments]
            arguments = [text.replace("/etc/", f"{directory}/") for text in arguments]
            wrapper = ["ip", "netns", "exec", address, "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
            servers.launch(node.name, [dhtd, *arguments], variables=node.environment, wrapper=wrapper)
        yield


def publish(credentials, target):
    """Replaces the files in `target` as Kubernetes does: each file is a link into ..data, which is a link, too."""
    target.mkdir(exist_ok=True)
    version = shutil.copytree(credentials.directory, tempfile.mkdtemp(dir=target), dirs_exist_ok=True)
    (target / "..new").symlink_to(version)
    (target / "..new").replace(target / "..data")
    for name in os.listdir(version):
        if not (target / name).exists():
            (target / name).symlink_to(f"..data/{name}")


def check_cluster(recipe, nodes, dhtd, machines, directory):
    """`directory` takes the place of /etc."""
    credentials = Credentials(recipe, dhtd, directory)
    publish(credentials, directory / "dhtd")
    with started(nodes, dhtd, machines.addresses, directory):
        wait_for_cluster(nodes, machines.addresses, credentials.login("MONITOR"))
        check_health(nodes, machines.addresses)
        check_client_commands(recipe, credentials, f"{machines.addresses[0]}:{nodes[0].port}")
        trusted = (credentials.directory / "authority.pem").read_text()
        credentials.renew()
        require((credentials.directory / "authority.pem").read_text() == trusted, "a renewal locks clients out")
        credentials.run("LATE=$(dhtd make-token $CREDENTIALS/tokens late write)")
        publish(credentials, directory / "dhtd")
        for node, address in zip(nodes, machines.addresses):
            check_access(address, node.port, credentials)
    print(f"{recipe}: {len(nodes)} nodes form a protected cluster")


def check_client_commands(recipe, credentials, destination):
    """Runs the recipe's curl commands. curl checks that the certificate is for the host in the URL."""
    commands = re.findall(r"^curl .*", commands_of(recipe), re.M)
    require(commands, "the recipe shows no request")
    for command in commands:
        credentials.run(f"cd $CREDENTIALS; {command} -fsS --retry 6 --noproxy '*' --connect-to ::{destination}")


def check_access(address, port, credentials):
    def write(login):
        return get(address, port, "/db/key", "PUT", "value", login)

    require("tls_required" in write(None)[1], "a client needs no TLS")
    require(write(credentials.login(None))[0] == 401, "a client needs no token")
    require(write(credentials.login("MONITOR"))[0] == 403, "the monitor may write")
    require(get(address, port, "/db/key", login=credentials.login("MONITOR"))[0] == 403, "the monitor may read entries")
    wait_for("the node takes a new token", lambda: write(credentials.login("LATE"))[0] == 200)


def wait_for_cluster(nodes, addresses, login=None):
    """A majority may found the cluster before the others join, so each node must see all members."""
    names = sorted(node.name for node in nodes)
    for node, address in zip(nodes, addresses):
        wait_for(f"{node.name} sees the members {names}", lambda: members_of(address, node.port, login) == names, 60)
        wait_for(f"{node.name} is safe to stop",
                 lambda: get(address, node.port, "/dht/safe-to-stop", login=login)[0] == 200, 60)


def members_of(address, port, login):
    status, body = get(address, port, "/dht/status", login=login)
    return sorted(member["name"] for member in json.loads(body)["members"]) if status == 200 else []


def check_health(nodes, addresses):
    for node, address in zip(nodes, addresses):
        for path in node.health_paths:
            require(get(address, node.port, path)[0] == 200, f"{node.name}: {path} fails")
        if node.health_command:
            done = subprocess.run(["ip", "netns", "exec", address, *node.health_command], check=False,
                                  stdout=subprocess.DEVNULL)
            require(done.returncode == 0, f"{node.name}: the health check fails")


def check_image(dhtd):
    """The image must have every library that dhtd is linked with."""
    image = (RECIPES / "Dockerfile").read_text(encoding="utf-8").split("\nFROM ")[-1]
    user = re.search(r"^USER (\d+)", image, re.M)[1]
    require(re.search(rf"install -d -o {user} .* {CREDENTIALS}\b", image), "the image's user cannot make credentials")
    base = {"libc6", "libgcc-s1", "libstdc++6"}
    headers = subprocess.run(["objdump", "-p", dhtd], check=True, capture_output=True, text=True).stdout
    for library in re.findall(r"NEEDED +(\S+)", headers):
        owners = subprocess.run(["dpkg", "-S", f"*/{library}"], check=True, capture_output=True, text=True).stdout
        packages = {line.split(":")[0] for line in owners.splitlines()}
        require(packages & (base | set(image.split())), f"the image has no {library}: install one of {packages}")


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    check_image(sys.argv[1])
    machines = Machines(3)
    recipes = {"compose.yaml": compose_nodes, "kubernetes.yaml": kubernetes_nodes}
    for title, nodes in recipes.items():
        with tempfile.TemporaryDirectory() as directory:
            check_cluster(title, list(nodes()), sys.argv[1], machines, pathlib.Path(directory))


if __name__ == "__main__":
    main()
