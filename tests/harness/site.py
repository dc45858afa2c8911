"""The cluster of `dhtd make-cluster`, on free ports of 127.0.0.1."""
import os
import ssl
import subprocess

from . import HOST, free_ports


class Site:
    def __init__(self, servers, count=3):
        servers.dhtd = os.path.abspath(servers.dhtd)  # each node runs in its own folder
        self.servers, self.ports, self.directory = servers, free_ports(count), servers.directory / "site"
        subprocess.run([servers.dhtd, "make-cluster", self.directory, *(f"{HOST}:{port}" for port in self.ports)],
                       check=True, stdout=subprocess.DEVNULL)
        self.token = (self.directory / "operator/admin.token").read_text().strip()
        self.certificate, self.key, self.authority = (
            self.folder(self.ports[0]) / f"{name}.pem" for name in ("certificate", "key", "authority"))
        self.tls = ssl.create_default_context(cafile=self.authority)

    def folder(self, port):
        return self.directory / f"{HOST}-{port}"

    def add_node(self, name, port, *options):
        """Returns a node that is not started yet. A further node uses the files of the first one."""
        folder = self.folder(port if port in self.ports else self.ports[0])
        return self.servers.add_node(name, port, "--config=dhtd.conf", f"--advertise={HOST}:{port}", *options,
                                     on_disk=True, access={"token": self.token, "tls": self.tls},
                                     wrapper=(*self.servers.settings.get("wrapper", ()), "env", "-C", folder))

    def add_nodes(self, *options):
        """The nodes a, b, c and so on, each in its own zone."""
        return [self.add_node(name, port, f"--zone={name}", *options)
                for name, port in zip("abcde"[:len(self.ports)], self.ports, strict=True)]
