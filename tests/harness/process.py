"""One process that a test starts, perhaps several times, and its log."""
import subprocess

from . import PATIENCE, require

SIGNS_OF_DEFECTS = ("runtime error:", "Sanitizer", "invariant broken")


def launch(command, log_path, environment=None):
    """Returns the started process. Its output is appended to the log."""
    with open(log_path, "ab") as log:
        return subprocess.Popen([str(word) for word in command], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                env=environment)


class Process:

    def __init__(self, name, directory):
        self.name = name
        self.log_path = directory / f"{name}.log"
        self.process = None
        self._must_run = False

    def __repr__(self):
        return self.name

    def launch(self, command, environment=None):
        self.process = launch(command, self.log_path, environment)
        self._must_run = True

    def log(self):
        return self.log_path.read_text(encoding="utf-8", errors="replace")

    def stop(self):
        """Sends SIGTERM and waits for a clean end."""
        self.check()
        self._must_run = False
        self.process.terminate()
        code = self.process.wait(PATIENCE)
        require(code == 0, f"{self.name} ended with exit code {code} after SIGTERM")

    def kill(self):
        if self.process and self.process.poll() is None:
            self._must_run = False
            self.process.kill()
            self.process.wait()

    def has_logged_defect(self):
        log = self.log()
        return any(sign in log for sign in SIGNS_OF_DEFECTS)

    def require_no_exit(self):
        code = self.process.poll() if self._must_run else None
        require(code is None, f"{self.name} ended by itself with exit code {code}")

    def check(self):
        require(not self.has_logged_defect(), f"{self.name} has logged a defect")
        self.require_no_exit()
