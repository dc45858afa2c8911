"""Runs the commands of the timer and of the CronJob for backups, against nodes with TLS and tokens.

Usage: backup_recipes_test.py DHTD DHT
"""
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys

import yaml

from harness import free_ports, require
from harness.nodes import Servers
from support import RECIPES


def systemd_command(folder):
    unit = (RECIPES / "dht-backup.service").read_text(encoding="utf-8").replace("\\\n", "")
    unit = re.sub(r"=dht\b(?!-)", f"={pathlib.Path(sys.argv[2]).resolve()}", unit)
    (folder / "dht-backup.service").write_text(unit, encoding="utf-8")
    timer = shutil.copy(RECIPES / "dht-backup.timer", folder)
    subprocess.run(["systemd-analyze", "verify", "--man=no", timer, folder / "dht-backup.service"], check=True)
    settings = dict(re.findall(r"^(\w+)=(.*)", unit.replace("%S", "/var/lib"), re.M))
    require("TimeoutStartSec" in settings, "a backup that hangs would block all later ones")
    return shlex.split(settings["ExecStart"]), dict(item.split("=") for item in settings["Environment"].split())


def cron_job_command():
    _, job = yaml.safe_load_all((RECIPES / "kubernetes-backup.yaml").read_text(encoding="utf-8"))
    require(job["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"] < 86400, "a job could block the next one")
    container, = job["spec"]["jobTemplate"]["spec"]["template"]["spec"]["containers"]
    require(f'cronjob="{job["metadata"]["name"]}"' in (RECIPES / "alerts.yaml").read_text(encoding="utf-8"),
            "the alert names another CronJob")
    return [sys.argv[2], *container["command"][1:]], {item["name"]: item["value"] for item in container["env"]}


def add_token(recipe, dhtd, home):
    """Runs the lines of the recipe that make its token, and returns the token."""
    lines = re.findall(r"^#   (CREDENTIALS=.*|.*make-token.*)", (RECIPES / recipe).read_text(encoding="utf-8"), re.M)
    environment = {"HOME": str(home), "PATH": f"{pathlib.Path(dhtd).resolve().parent}:{os.environ['PATH']}"}
    script = "\n".join(["exec 3>&1 >/dev/null", *lines, 'printf %s "$BACKUP" >&3'])
    return subprocess.check_output(["sh", "-c", script], env=environment)


def check_other_tokens_stay(recipe, dhtd, home):
    tokens = home / "dhtd-credentials/tokens"
    tokens.parent.mkdir(parents=True)
    require(not add_token(recipe, dhtd, home) and not tokens.exists(), f"{recipe} begins a new file of tokens")
    subprocess.check_output([dhtd, "make-token", tokens, "admin", "operate"])
    require(add_token(recipe, dhtd, home).startswith(b"dht_"), f"{recipe} makes no token")
    names = re.findall(r"^\w+", tokens.read_text(encoding="utf-8"), re.M)
    require(names == ["admin", "backup"], f"{recipe} leaves the tokens {names}")


def main():
    dhtd = sys.argv[1]
    with Servers(dhtd) as servers:
        root = servers.directory
        check_other_tokens_stay("kubernetes-backup.yaml", dhtd, root / "home")
        etc = root / "etc/dhtd"
        subprocess.run([dhtd, "make-certificate", etc], check=True)
        subprocess.run([dhtd, "make-secret", etc / "secret"], check=True)
        token = subprocess.check_output([dhtd, "make-token", etc / "tokens", "backup", "observe"])
        for name in ("token", "backup.token"):
            (etc / name).write_bytes(token)
        ports = free_ports(3)
        nodes = ",".join(f"127.0.0.1:{port}" for port in ports)
        for port in ports:
            servers.launch_node(str(port), port, f"--join={nodes}", "--threads=1", "--partitions=16", "--lease=3000",
                                f"--tokens={etc}/tokens", f"--cluster-secret-file={etc}/secret",
                                f"--tls-certificate={etc}/certificate.pem", f"--tls-key={etc}/key.pem",
                                f"--tls-authority={etc}/authority.pem")

        def below_root(text):
            return re.sub(r"(^|=)(/etc|/var|/backup)", rf"\1{root}\2", text)

        for command, variables in (systemd_command(root), cron_job_command()):
            environment = os.environ | {name: below_root(value) for name, value in variables.items()}
            environment["DHT_SERVER"] = nodes
            arguments = [command[0], *map(below_root, command[1:])]
            backup = subprocess.check_output(arguments, env=environment, text=True)
            require(os.path.getsize(backup.strip()) > 0, "the backup is empty")
        metrics = (root / "var/lib/dht-backup/cluster.prom").read_text(encoding="utf-8")
        subprocess.run(["promtool", "check", "metrics"], input=metrics, text=True, check=True)
        for name in re.findall(r"dht_backup_\w+", (RECIPES / "alerts.yaml").read_text(encoding="utf-8")):
            require(f"\n{name}{{" in metrics, f"the alerts use {name}, which the backup does not write")


if __name__ == "__main__":
    main()
