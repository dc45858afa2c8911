"""The secret, the certificate and the tokens of a cluster, and their rotation as security.md describes it."""
import shutil
import ssl
import subprocess

PREFIX = "soak/"
ACCOUNTS = {"admin": ("operate", "*"), "writer": ("write", PREFIX), "monitor": ("read", "nothing/")}
# The options of dhtd, and the file of each.
FILES = {"cluster-secret-file": "secret", "tokens": "tokens", "tls-authority": "authority.pem",
         "tls-certificate": "certificate.pem", "tls-key": "key.pem"}


class Credentials:
    """All nodes read the same files. Clients on any thread read `tokens` and `access`."""

    def __init__(self, dhtd, directory):
        self._dhtd = dhtd
        self._directory = directory
        self.options = [f"--{option}={directory / name}" for option, name in FILES.items()]
        self.access = {}
        self._texts, self.tokens = self._generate()
        self._install(self._texts)

    def rotate_forever(self):
        """Yields after each step, with the number of changes that every node must log before the next step."""
        while True:
            texts, tokens = self._generate()
            self._install({name: self._texts[name] + texts[name] for name in ("secret", "tokens", "authority.pem")})
            yield 3
            self.tokens = tokens
            self._install({name: texts[name] for name in ("certificate.pem", "key.pem")})
            yield 1
            self._texts = texts
            self._install(texts)
            yield 3

    def _generate(self):
        """New contents for all files, and the token of each account."""
        folder = self._directory / "generated"
        self._run("make-certificate", folder)
        self._run("make-secret", folder / "secret")
        tokens = {name: self._run("make-token", folder / "tokens", name, *rights) for name, rights in ACCOUNTS.items()}
        texts = {name: (folder / name).read_text() for name in FILES.values()}
        shutil.rmtree(folder)
        return texts, tokens

    def _install(self, texts):
        for name, text in texts.items():
            draft = self._directory / "draft"
            draft.write_text(text)
            draft.replace(self._directory / name)
        self.access.update(token=self.tokens["admin"],
                           tls=ssl.create_default_context(cafile=self._directory / "authority.pem"))

    def _run(self, *arguments):
        return subprocess.check_output([self._dhtd, *arguments], text=True).strip()
