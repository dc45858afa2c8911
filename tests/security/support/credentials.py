"""Writes the files of tokens, secrets and certificates. A class' `options` make a node use its files."""
import ssl
import subprocess

from . import DHTD


def run(*command, stdin=""):
    done = subprocess.run(command, input=stdin, capture_output=True, text=True, check=False)
    assert done.returncode == 0, f"{command}: {done.stderr}"
    return done.stdout.strip()


def replace_file(path, text):
    """A node sees the old or the new text, however slowly the test runs."""
    temporary = path.with_suffix(".new")
    temporary.write_text(text)
    temporary.replace(path)


class Tokens:
    """Begins with the token `admin`, which may do everything."""

    def __init__(self, path):
        self.path = path
        self.options = [f"--tokens={path}"]
        self.admin = self.add("admin", "operate")

    def add(self, name, role, prefix="*"):
        return run(DHTD, "make-token", self.path, name, role, prefix)

    def revoke_oldest(self, name):
        lines = self.path.read_text().splitlines(keepends=True)
        lines.remove(next(line for line in lines if line.split()[0] == name))
        replace_file(self.path, "".join(lines))


class Secret:

    def __init__(self, path):
        self.path = path
        self.options = [f"--cluster-secret-file={path}"]
        run(DHTD, "make-secret", path)

    def first(self):
        return self.path.read_text().split()[0]

    def set(self, *secrets):
        replace_file(self.path, "".join(f"{secret}\n" for secret in secrets))


_NEW_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-keyout")


class Authority:

    def __init__(self, path):
        self.path = path
        self.key_path = path.with_suffix(".key")
        self.options = [f"--tls-authority={path}"]
        run("openssl", "req", "-x509", *_NEW_KEY, self.key_path, "-out", path, "-subj", f"/CN={path.name}",
            "-addext", "keyUsage=keyCertSign")

    def client_context(self, version=ssl.TLSVersion.TLSv1_3):
        context = ssl.create_default_context(cafile=self.path)
        context.minimum_version = context.maximum_version = version
        return context


class Certificate:

    def __init__(self, path, authority, names="IP:127.0.0.1", days=2):
        self.path = path
        self.key_path = path.with_suffix(".key")
        self.options = [f"--tls-certificate={path}", f"--tls-key={self.key_path}"]
        request = run("openssl", "req", "-new", *_NEW_KEY, self.key_path, "-subj", "/CN=node",
                      "-addext", f"subjectAltName={names}")
        run("openssl", "x509", "-req", "-CA", authority.path, "-CAkey", authority.key_path, "-days", str(days),
            "-copy_extensions", "copy", "-out", path, stdin=request)

    def der(self):
        return ssl.PEM_cert_to_DER_cert(self.path.read_text())

    def overwrite_with(self, other):
        replace_file(self.path, other.path.read_text())
        replace_file(self.key_path, other.key_path.read_text())
