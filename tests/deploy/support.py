"""What the tests of this directory share: the credentials of a recipe, and requests with them."""
import contextlib
import os
import pathlib
import re
import ssl
import subprocess

from harness.clients import request
from harness.nodes import Servers

ROOT = pathlib.Path(__file__).resolve().parents[2]
RECIPES = ROOT / "examples" / "deploy"


def commands_of(recipe):
    """The indented lines in the comments of a recipe."""
    return "".join(re.findall(r"^#   (.*\n)", (RECIPES / recipe).read_text(encoding="utf-8"), re.M))


class Credentials:
    """Runs those commands of a recipe that make its credentials. `environment` has the variables that they set."""

    def __init__(self, recipe, dhtd, parent):
        self.dhtd = dhtd
        self.directory = parent / "credentials"
        self.environment = {**os.environ, "CREDENTIALS": str(self.directory), "AUTHORITY": str(parent / "signer.pem")}
        commands = commands_of(recipe).replace("\\\n", "")
        self._commands = re.findall(r"^(?:.*dhtd make-|NAMES=|ln |export DHTD_).*", commands, re.M)
        self.run("\n".join(self._commands))

    def renew(self):
        command, = (line for line in self._commands if "--keep-authority" in line)
        self.run("rm $CREDENTIALS/*.pem; " + command.replace("--keep-authority", "--authority"))

    def run(self, commands):
        script = f'dhtd() {{ command "$0" "$@"; }}\n{{ {commands}\n}} >/dev/null; env -0'
        output = subprocess.check_output(["sh", "-aec", script, self.dhtd], env=self.environment, text=True)
        self.environment = dict(entry.split("=", 1) for entry in output.split("\0") if entry)

    def login(self, token):
        """`token` is the name of a variable, or None. The host is not checked: tests connect to IP addresses."""
        context = ssl.create_default_context(cafile=self.directory / "authority.pem")
        context.check_hostname = False
        return {"tls": context, "token": token and self.environment[token]}


def get(address, port, path, method="GET", body=None, login=None):
    """Returns the status and the body; the status is None if there was no answer. Uses TLS if there is a login."""
    answer = request(method, path, body, host=address, port=port, timeout=30, excused=OSError, **login or {})
    return answer.status, answer.body.decode()


@contextlib.contextmanager
def protected_servers(dhtd):
    """Yields Servers that start each program with the credentials of haproxy.cfg, and these credentials."""
    with Servers(dhtd) as servers:
        credentials = Credentials("haproxy.cfg", dhtd, servers.directory)
        servers.settings["variables"] = credentials.environment
        yield servers, credentials
