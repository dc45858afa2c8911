"""One process that a test starts, perhaps several times: its log, and what /proc says about it."""
import contextlib
import glob
import os
import pathlib
import re
import signal
import subprocess

from . import PATIENCE, require

SIGNS_OF_DEFECTS = ("runtime error:", "Sanitizer", "invariant broken")


def proc_field(pid, file, name):
    """Zero if the process has ended."""
    with contextlib.suppress(OSError):
        if found := re.search(rf"^{name}:\s*(\d+)", pathlib.Path(f"/proc/{pid}/{file}").read_text(), re.M):
            return int(found[1])
    return 0


class Process:
    """`variables` are added to the environment. `wrapper` is a command that executes the program, such as taskset.

    All processes of one `directory` keep their member files in `state_home`, whatever `variables` says.
    """

    def __init__(self, name, directory, port=None, variables=None, wrapper=()):
        self.name = name
        self.directory = directory
        self.port = port
        self.variables = dict(variables or {})
        self.state_home = directory.absolute() / "state-home"
        self.log_path = directory / f"{name}.log"
        self.log_path.write_bytes(b"")
        self.process = None
        self.must_run = False
        self._wrapper = wrapper

    def __repr__(self):
        return self.name

    def launch(self, command):
        """The output is appended to the log."""
        self.require_no_exit()
        environment = os.environ | self.variables | {"XDG_STATE_HOME": str(self.state_home)}
        with open(self.log_path, "ab") as log:
            self.process = subprocess.Popen([str(word) for word in (*self._wrapper, *command)], stdout=log, stderr=log,
                                            stdin=subprocess.DEVNULL, env=environment)
        self.must_run = True
        return self

    def log(self):
        return self.log_path.read_text(encoding="utf-8", errors="replace")

    def stop(self, seconds=PATIENCE):
        """Sends SIGTERM and waits for a clean end."""
        self.check()
        self.must_run = False
        self.process.terminate()
        code = self.process.wait(seconds)
        require(code == 0, f"{self.name} ended with exit code {code} after SIGTERM")

    def kill(self):
        if self.process and self.process.poll() is None:
            self.must_run = False
            for pid in self._pids():
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)
            self.process.wait()

    def has_logged_defect(self):
        log = self.log()
        return any(sign in log for sign in SIGNS_OF_DEFECTS)

    def require_no_exit(self):
        code = self.process.poll() if self.must_run else None
        require(code is None, f"{self.name} ended by itself with exit code {code}")

    def check(self):
        require(not self.has_logged_defect(), f"{self.name} has logged a defect")
        self.require_no_exit()

    def cpu_seconds(self):
        """With the children. Reads schedstat, because the clock ticks of stat are too coarse for a node at rest."""
        nanoseconds = 0
        for pid in self._pids():
            for thread in glob.glob(f"/proc/{pid}/task/*/schedstat"):
                with contextlib.suppress(OSError):
                    nanoseconds += int(pathlib.Path(thread).read_text().split()[0])
        return nanoseconds / 1e9

    def resident_bytes(self):
        return 1024 * proc_field(self.process.pid, "status", "VmRSS")

    def peak_bytes(self):
        """The most resident memory since the start, or since forget_peak()."""
        return 1024 * proc_field(self.process.pid, "status", "VmHWM")

    def forget_peak(self):
        pathlib.Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")

    def read_bytes(self):
        """Also from the system's cache."""
        return proc_field(self.process.pid, "io", "rchar")

    def written_bytes(self):
        return proc_field(self.process.pid, "io", "write_bytes")

    def open_files(self):
        """Yields the target of each descriptor, such as socket:[INODE]."""
        for descriptor in glob.glob(f"/proc/{self.process.pid}/fd/*"):
            with contextlib.suppress(OSError):
                yield os.readlink(descriptor)

    def _pids(self):
        pids = [pid := self.process.pid]
        with contextlib.suppress(OSError):
            pids += map(int, pathlib.Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
        return pids
