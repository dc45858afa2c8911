"""Remembers which steps of the release command have passed for the present sources, so that the command can resume."""
import hashlib
import os
import subprocess
from collections.abc import Collection
from pathlib import Path

from report import Verdict
from steps import BEFORE_A_RELEASE, WITHOUT_THE_MANUAL, Step


def digests_of_sources(root: Path) -> dict[bytes, bytes]:
    """Has each file that git does not ignore, committed or not. Empty if git cannot list the files."""
    try:
        names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                        cwd=root, stderr=subprocess.DEVNULL).split(b"\0")
    except (OSError, subprocess.CalledProcessError):
        return {}
    files = {name: root / os.fsdecode(name) for name in names}
    return {name: hashlib.sha256(bytes([os.access(file, os.X_OK)]) + file.read_bytes()).digest()
            for name, file in files.items() if file.is_file()}


def fingerprint(step: Step, digests: dict[bytes, bytes]) -> bytes:
    chosen = sorted(name for name in digests if not (step.name in WITHOUT_THE_MANUAL and name.endswith(b".md")))
    return hashlib.sha256(b"".join(name + b"\0" + digests[name] for name in chosen)).hexdigest().encode()


class PassedSteps:
    """Keeps a file for each passed step, with the fingerprint of the sources. CI's steps are never remembered."""

    def __init__(self, root: Path) -> None:
        self._root = root
        self._directory = root / "build/passed"
        self._at_start = digests_of_sources(root)

    def record(self, step: Step, verdicts: Collection[Verdict]) -> None:
        """Takes the verdicts of all tests of the step."""
        if step not in BEFORE_A_RELEASE or not self._at_start:
            return
        file = self._directory / step.name
        tested = fingerprint(step, self._at_start)
        if Verdict.FAILED in verdicts:
            file.unlink(missing_ok=True)
        elif set(verdicts) == {Verdict.PASSED} and tested == fingerprint(step, digests_of_sources(self._root)):
            self._directory.mkdir(parents=True, exist_ok=True)
            file.write_bytes(tested)

    def missing(self) -> list[Step]:
        """Returns the steps of the release command that have not passed for the sources as they are now."""
        digests = digests_of_sources(self._root)
        recorded = {file.name: file.read_bytes() for file in self._directory.glob("*")}
        return [step for step in BEFORE_A_RELEASE if recorded.get(step.name) != fingerprint(step, digests)]
