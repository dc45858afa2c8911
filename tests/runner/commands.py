"""Runs commands, and measures them."""
import contextlib
import dataclasses
import os
import signal
import subprocess
import threading
import time
from collections.abc import Sequence
from pathlib import Path

# Linux may share the CPU among sessions before it looks at priorities (autogroup), so the session needs a low one, too.
AT_IDLE_PRIORITY = ("sh", "-c", '{ echo 19 >/proc/self/autogroup; } 2>/dev/null; exec chrt --idle 0 "$@"', "sh")


@dataclasses.dataclass(frozen=True)
class Finished:
    exit_code: int
    wall_s: float
    cpu_s: float


class Commands:
    """Owns the running commands. Any thread may call `run`."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._running: set[int] = set()
        self._is_stopped = False

    def run(self, command: Sequence[str], log: Path | None = None, *, is_interactive: bool = False) -> Finished:
        """The output goes to `log`, or is shown. Only an interactive command can ask for a password."""
        started = time.monotonic()
        with contextlib.ExitStack() as files, self._lock:
            output = files.enter_context(log.open("wb")) if log else None
            if self._is_stopped:
                return Finished(-signal.SIGTERM, 0, 0)
            try:
                process = subprocess.Popen(command, stdin=None if is_interactive else subprocess.DEVNULL, stdout=output,
                                           stderr=subprocess.STDOUT, start_new_session=not is_interactive)
            except OSError as error:
                os.write(output.fileno() if output else 1, f"Cannot run {command[0]}: {error.strerror}\n".encode())
                return Finished(127, 0, 0)
            self._running.add(process.pid)
        try:
            _, status, usage = os.wait4(process.pid, 0)
        except KeyboardInterrupt:
            # Meson writes its last results when it ends.
            self.stop()
            process.wait()
            raise
        finally:
            with self._lock:
                self._running.remove(process.pid)
        process.returncode = os.waitstatus_to_exitcode(status)
        return Finished(process.returncode, time.monotonic() - started, usage.ru_utime + usage.ru_stime)

    def stop(self) -> None:
        """Ends all commands, and starts no more. Meson and ninja end their own children."""
        with self._lock:
            self._is_stopped = True
            for pid in self._running:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGTERM)
