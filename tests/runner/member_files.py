"""Notices a test that has written a member file into the user's home, where it would affect the user's own nodes."""
import contextlib
import os
from collections.abc import Iterable
from pathlib import Path

from report import Result, Verdict


class MemberFiles:
    """Remembers the default folders of member files as they are at its construction."""

    def __init__(self) -> None:
        # A test that clears its environment loses XDG_STATE_HOME, and so uses the folder in the home.
        homes = {os.path.expanduser("~/.local/state"), os.environ.get("XDG_STATE_HOME", "")}
        self._folders = [Path(home, "dhtd") for home in homes if os.path.isabs(home)]
        self._before = self._modification_times()

    def failures(self, steps: Iterable[str]) -> list[Result]:
        """Each of the steps that have run since then fails, because any of them may have made the change."""
        after = self._modification_times()
        changed = sorted({str(path) for path, _ in self._before.items() ^ after.items()})
        if not changed:
            return []
        advice = ("These files were created, changed or removed during the run. Unless a node of your own has done "
                  "that, a test has started a node without its own XDG_STATE_HOME.")
        return [Result(step, "member files", Verdict.FAILED, "\n".join([advice, *changed]))
                for step in dict.fromkeys(steps)]

    def _modification_times(self) -> dict[Path, int]:
        """A folder counts, too, because its time shows a file that has come and gone."""
        times = {}
        for folder in self._folders:
            for path in (folder, *folder.rglob("*")):
                with contextlib.suppress(OSError):
                    times[path] = path.stat().st_mtime_ns
        return times
