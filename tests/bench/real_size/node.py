"""One durable node across its restarts, and what its processes have used."""
import contextlib
import json
import os
import re
import subprocess
from collections.abc import Sequence
from pathlib import Path
from typing import Any

from harness import HOST, http_get
from harness.process import SIGNS_OF_DEFECTS, launch

LEASE_LAPSED = b"holds no lease any more"


class Node:

    def __init__(self, name: str, port: int, command: Sequence[str], data: Path, logs: Path) -> None:
        self.name = name
        self.port = port
        self.process: subprocess.Popen[bytes] | None = None
        # True from the moment at which the node is ready until it is told to stop or to leave.
        self.is_serving = False
        self.directory = data / name
        self._command = [*command, f"--name={name}", f"--zone={name}", f"--host={HOST}", f"--port={port}",
                         f"--data-dir={self.directory}"]
        self._log = logs / f"{name}.log"
        self._log.write_bytes(b"")
        self._log_offset = 0
        self._written_by_ended = 0

    def launch(self) -> None:
        self.process = launch(self._command, self._log)

    def reap(self) -> int | None:
        """Returns the exit code once, when the process has ended. Popen.poll would discard the process's usage."""
        if not self.process:
            return None
        pid, status, usage = os.wait4(self.process.pid, os.WNOHANG)
        if pid == 0:
            return None
        code = self.process.returncode = os.waitstatus_to_exitcode(status)
        self.process = None
        self._written_by_ended += usage.ru_oublock * 512  # the final write_bytes of /proc/PID/io
        return code

    def send_signal(self, number: int) -> None:
        if self.process:
            os.kill(self.process.pid, number)

    def status(self) -> dict[str, Any]:
        return dict(json.loads(http_get(self.port, "/dht/status") or "{}"))

    def answers(self, path: str) -> bool:
        return http_get(self.port, path) is not None

    def written_bytes(self) -> int:
        return self._written_by_ended + self._proc_field("io", "write_bytes")

    def read_bytes(self) -> int:
        """Of the present process, also from the system's cache."""
        return self._proc_field("io", "rchar")

    def peak_memory_bytes(self) -> int:
        return self._proc_field("status", "VmHWM") * 1024

    def reset_peak_memory(self) -> None:
        if self.process:
            with contextlib.suppress(OSError):
                Path(f"/proc/{self.process.pid}/clear_refs").write_text("5")

    def table_files(self) -> dict[Path, int]:
        """The size of each table file. Unlike the write-ahead log, these files do not change under the light load."""
        sizes = {}
        for file in self.directory.rglob("*.sst"):
            with contextlib.suppress(FileNotFoundError):
                sizes[file] = file.stat().st_size
        return sizes

    def take_lapsed_leases(self) -> int:
        """Counts in the lines that were logged since the last call."""
        with self._log.open("rb") as log:
            log.seek(self._log_offset)
            text = log.read()
        self._log_offset += len(text)
        return text.count(LEASE_LAPSED)

    def log_lines(self) -> list[str]:
        return self._log.read_text(encoding="utf-8", errors="replace").splitlines()

    def has_logged_defect(self) -> bool:
        return any(sign in line for line in self.log_lines() for sign in SIGNS_OF_DEFECTS)

    def _proc_field(self, file: str, field: str) -> int:
        """Zero if the process has ended."""
        if process := self.process:
            with contextlib.suppress(OSError):
                if found := re.search(rf"^{field}:\s*(\d+)", Path(f"/proc/{process.pid}/{file}").read_text(), re.M):
                    return int(found[1])
        return 0
