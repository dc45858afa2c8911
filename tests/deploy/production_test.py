"""Types the commands of production.md, unchanged, and compares their output with the page. Each must succeed.
On new hosts it does the same with the move of a data directory in maintenance.md.

Usage: sh tests/runner/isolate.sh --required python3 production_test.py DHTD DHT

Each host is a network namespace with its own /etc and /var/lib. Stand-ins take the place of ssh and systemctl;
tests/package/cluster.sh runs install.sh with the real package and systemd.
"""
import contextlib
import json
import os
import pathlib
import re
import signal
import socket
import ssl
import subprocess
import sys
import tempfile

from check_recipes import LONGEST_STOP, Machines
from docs.check_commands import SEPARATOR, matches, steps_of
from harness import require, wait_for
from support import RECIPES, ROOT, get

HOSTS = "abcd"
PORT = 9876
SSH = """#!/bin/sh -e
host=${1#root@}
shift
exec ip netns exec "$(cat "$SITE/$host/address")" env -i PATH="$PATH" HOME="$SITE/$host" sh -ec '
  cd; mount --bind etc /etc; mount --bind lib /var/lib; exec sh -c "$0"' "$*"
"""
SYSTEMCTL = """#!/bin/sh -e
cd /
if [ "$*" = 'disable --now dhtd' ]; then
  kill "$(cat ~/pid)"
  exec flock ~/pid true
fi
if [ "$*" = 'is-active --quiet dhtd' ]; then
  flock -n ~/pid true || exit 0
  exit 3
fi
[ "$*" = 'enable --quiet --now dhtd' ]
[ ! -e ~/log ] || exit 0
exec 9>~/pid </dev/null >~/log 2>&1
flock 9  # the node holds this lock until it ends
{command} &
echo $! >&9
"""


def service_command():
    unit = (ROOT / "apps/dhtd/dhtd.service.in").read_text(encoding="utf-8")
    require(int(re.search(r"^TimeoutStopSec=(\d+)$", unit, re.M)[1]) >= LONGEST_STOP, "TimeoutStopSec is too short")
    command = re.search(r"^ExecStart=@bindir@/(.*)$", unit, re.M)[1].replace("%S", "/var/lib")
    return command + " --threads 1 --lease 3000 --partitions 64"  # the hosts share one busy machine


def prepare(site, machines, programs):
    """Makes the files of new hosts, and returns the operator's environment."""
    addresses = dict(zip(HOSTS, machines.addresses, strict=True))
    names = "127.0.0.1 localhost\n" + "".join(f"{address} {host}\n" for host, address in addresses.items())
    files = {"hosts": names, ".curlrc": "no-progress-meter\n", "bin/ssh": SSH,
             "bin/systemctl": SYSTEMCTL.format(command=service_command())}
    for host, address in addresses.items():
        (site / host / "lib/dhtd").mkdir(parents=True)
        (site / host / "lib/dhtd-member").mkdir()
        files |= {f"{host}/address": address, f"{host}/etc/hosts": names, f"{host}/etc/group": "dhtd:x:0:\n",
                  f"{host}/etc/nsswitch.conf": "hosts: files\ngroup: files\n", f"{host}/etc/dhtd.conf": ""}
    for name, text in files.items():
        (site / name).parent.mkdir(exist_ok=True)
        (site / name).write_text(text, encoding="utf-8")
        (site / name).chmod(0o755)
    for name, program in zip(("dhtd", "dht"), programs, strict=True):
        (site / "bin" / name).symlink_to(pathlib.Path(program).resolve())
    subprocess.run(["mount", "--bind", site / "hosts", "/etc/hosts"], check=True)
    return {"PATH": f"{site}/bin:{os.environ['PATH']}", "HOME": str(site), "SITE": str(site)}


@contextlib.contextmanager
def terminal(site, environment):
    """Yields a function that types a command into one shell, and returns its output. Ends the nodes afterwards."""
    shell = subprocess.Popen(["bash", "-e"], cwd=site, env=environment, text=True, start_new_session=True,
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def type_command(command):
        print(f"$ {command}", flush=True)
        print(f"{{ {command}\n}} </dev/null; printf -- '{SEPARATOR}'", file=shell.stdin, flush=True)
        output = ""
        while not output.endswith(SEPARATOR):
            line = shell.stdout.readline()
            require(line, f"this command has failed: {command}")
            print(line.removesuffix(SEPARATOR), end="", flush=True)
            output += line
        return output.removesuffix(SEPARATOR)

    try:
        yield type_command
    except BaseException:
        for log in sorted(site.glob("*/log")):
            print(f"--- {log.parent.name}\n{log.read_text(encoding='utf-8')[-2000:]}")
        raise
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(shell.pid, signal.SIGKILL)
        shell.wait()


def type_page(name, type_command):
    """Yields each command of the page and its output, after it has run."""
    for command, shown in steps_of((ROOT / "libdht/doc/guide" / name).read_text(encoding="utf-8")):
        output = type_command(command)
        require(matches(shown, output), f"the page shows another output:\n{shown}")
        yield command, output


def follow_page(site, type_command):
    example = (RECIPES / "dhtd.conf").read_text(encoding="utf-8")
    outputs = ""
    for command, output in type_page("production.md", type_command):
        outputs += output
        if "cp cluster/operator/tokens" in command:  # a reader is slower than the nodes' reload
            type_command("for host in a b c; do until dht -s $host:9876 --token-file cluster/operator/shop.token "
                         "put 'shop:red wine' 1; do sleep 0.2; done; done")
        if command == "dht leave d":
            check_promises(site, type_command)
        if command.startswith("dht restore"):
            require(example.endswith((site / "a/etc/dhtd.conf").read_text(encoding="utf-8")),
                    "examples/deploy/dhtd.conf is not what host a gets")
    require("Backed up" in outputs and "plain export" not in outputs, "the first backup is not of one instant")


def check_promises(site, type_command):
    tls = ssl.create_default_context(cafile=site / "cluster/operator/authority.pem")

    def ask(token, method, path, host="a"):
        login = {"tls": tls, "token": token and (site / f"cluster/operator/{token}.token").read_text().strip()}
        return get(host, PORT, path, method, "value" if method == "PUT" else None, login)

    def serves_renewed_certificate():
        with tls.wrap_socket(socket.create_connection(("a", PORT)), server_hostname="a") as connection:
            return connection.getpeercert(True) == ssl.PEM_cert_to_DER_cert(
                (site / "cluster/a/certificate.pem").read_text())

    wait_for("a serves the renewed certificate", serves_renewed_certificate)
    require("red wine" in ask("app", "GET", "/kv?prefix=shop:red+w")[1], "a plus in a query is no blank")
    require("tls_required" in get("a", PORT, "/kv/greeting")[1], "a client needs no TLS")
    for *request, status in ((None, "GET", "/kv/greeting", 401), ("monitor", "GET", "/metrics", 200),
                             ("monitor", "GET", "/kv/greeting", 403), ("backup", "PUT", "/kv/greeting", 403),
                             ("app", "POST", "/dht/leave", 403)):
        require(ask(*request)[0] == status, f"{request} does not get {status}")
    require("at least 2" in type_command("dht status"), "one copy is enough for a write")
    require(ask("app", "PUT", "/kv/lost", "d")[0] == 503, "a removed node takes writes")


def check_wrong_host_is_refused(type_command):
    type_command("dhtd make-cluster other a b c")
    for folder in ("other/a", "cluster/b"):
        require("Nothing was changed" in type_command(f"! sh {folder}/install.sh root@a"), f"a takes {folder}")
    type_command("cmp cluster/a/key.pem a/etc/dhtd/key.pem")


def move_a_directory(type_command):
    def members():
        return {member["name"]: member["id"] for member in json.loads(type_command("dht status --json"))["members"]}

    for command, _ in type_page("production.md", type_command):
        if command == "dht doctor":
            break
    type_command("dht put greeting hello")
    before = members()
    require(list(type_page("maintenance.md", type_command)), "the page has no commands")
    before["d"] = before.pop("b")
    require(members() == before, "d is not the member that b was")
    require(type_command("dht -s d:9876 get greeting") == "hello", "d does not serve the entry")
    require("nothing unsafe" in type_command("dht doctor"), "the doctor has a finding")


def main():
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))  # so that a timeout ends the nodes, too
    machines = Machines(len(HOSTS))
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        site = pathlib.Path(directory, "production")
        with terminal(site, prepare(site, machines, sys.argv[1:])) as type_command:
            follow_page(site, type_command)
            check_wrong_host_is_refused(type_command)
        site = pathlib.Path(directory, "move")
        with terminal(site, prepare(site, machines, sys.argv[1:])) as type_command:
            move_a_directory(type_command)


if __name__ == "__main__":
    main()
