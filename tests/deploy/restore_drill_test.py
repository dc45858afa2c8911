"""Runs the commands of the manual's restore drill beside a production cluster, of which one node is down.

Usage: restore_drill_test.py DHTD DHT
"""
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys

from harness import PATIENCE, free_ports, require
from harness.clients import request
from harness.nodes import Servers
from harness.process import SIGNS_OF_DEFECTS

PROGRAMS = [pathlib.Path(path).resolve() for path in sys.argv[1:3]]
ENVIRONMENT = os.environ | {"PATH": ":".join([*(str(path.parent) for path in PROGRAMS), os.environ["PATH"]])}
SMALL = ["--threads=1", "--partitions=16", "--lease=3000"]
KEYS = [f"key{number}" for number in range(8)]


def recipe():
    page = pathlib.Path("libdht/doc/runbooks/data_directories.md").read_text(encoding="utf-8")
    section = page.split("\n## Run a restore drill\n")[1].split("\n## ")[0]
    return re.findall(r"```sh\n(.*?)```", section, re.S)


def dht(port, *words):
    return subprocess.check_output([PROGRAMS[1], f"--server=127.0.0.1:{port}", *words], text=True).strip()


def write(port, value):
    for key in KEYS:
        dht(port, "put", key, value)


def require_values(port, value):
    values = [dht(port, "get", key) for key in KEYS]
    require(values == [value] * len(KEYS), f"the node at {port} has {values}, not {value}")


def drill(folder, *blocks):
    ports = free_ports(3)
    script = re.sub(r"\b700([123])\b", lambda match: str(ports[int(match[1]) - 1]), "".join(blocks))
    script = script.replace("dhtd --name", f"dhtd {' '.join(SMALL)} --name")
    with subprocess.Popen(["sh", "-exc", script], cwd=folder, env=ENVIRONMENT, start_new_session=True) as shell:
        try:
            require(shell.wait(2 * PATIENCE) == 0, "a command of the recipe has failed")
            require_values(ports[0], "saved")
            write(ports[0], "drill")
            require(all(request("GET", "/readyz", port=port).status == 200 for port in ports),
                    "a node of the drill is not ready")
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
            logs = "".join(log.read_text(encoding="utf-8") for log in folder.glob("drill/*.log"))
            print(logs)
    require(not any(sign in logs for sign in SIGNS_OF_DEFECTS), "a node of the drill has logged a defect")


def main():
    prepare, from_file, from_directories = recipe()
    with Servers(PROGRAMS[0]) as servers:
        root = servers.directory
        for folder in ("file", "directories"):
            (root / folder).mkdir()
        subprocess.run([PROGRAMS[0], "make-secret", root / "secret"], check=True)
        ports = dict(zip("abc", free_ports(3), strict=True))
        seeds = [f"127.0.0.1:{port}" for port in ports.values()]

        def start(name):
            return servers.launch_node(name, ports[name], *SMALL, f"--join={','.join(seeds)}", "--expect=3",
                                       f"--data-dir={root / name}", f"--cluster-secret-file={root / 'secret'}")

        nodes = {name: start(name) for name in ports}
        servers.wait_until_safe(nodes.values())
        write(ports["a"], "saved")
        dht(ports["a"], "backup", root / "file/backups", "--keep=1")
        for name in ports:
            servers.wait_until_safe(nodes.values())
            nodes[name].stop()
            archive = root / f"directories/{name}.tar"
            subprocess.run(["tar", "-C", root / name, "--exclude=reserve.*", "-cf", archive, "."], check=True)
            if name != "c":
                nodes[name] = start(name)
        write(ports["a"], "live")

        drill(root / "file", prepare, from_file)
        drill(root / "directories", prepare, from_directories)

        nodes["c"] = start("c")
        servers.wait_until_safe(nodes.values())
        require_values(ports["c"], "live")
        addresses = [member["address"] for member in nodes["a"].status()["members"]]
        require(sorted(addresses) == sorted(seeds), f"production has the members {addresses}")


if __name__ == "__main__":
    main()
