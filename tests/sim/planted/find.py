"""Checks that each finder of a planted bug reports the expected finding, and passes without the bug.

Usage: find.py BUG SHARED_OBJECT

The programs are beside the shared object. A change of the library or the simulator changes what a seed does. So if the
recorded seed no longer shows the finding, the search goes on from there. DHT_RECORD_SEEDS=1 writes the new seed to BUG.
"""
import os
import re
import subprocess
import sys
from pathlib import Path

from bug import Bug, Finder

MOST_SEEDS = 20_000
FAILED_SEED = re.compile(r"^seed (\d+): .*", re.MULTILINE)


class Search:
    def __init__(self, bug: Bug, finder: Finder, shared_object: Path) -> None:
        self._bug = bug
        self._finder = finder
        self._shared_object = shared_object

    def _run(self, arguments: list[str], *, with_bug: bool) -> subprocess.CompletedProcess[str]:
        program, *options = self._finder.command
        # LD_PRELOAD cannot hold a path with spaces, so the object is named relative to the working directory.
        preload = {"LD_PRELOAD": f"./{self._shared_object.name}"} if with_bug else {}
        return subprocess.run([f"./{program}", *options, *arguments], cwd=self._shared_object.parent,
                              env={**os.environ, **preload}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT,
                              encoding="utf-8", errors="replace", check=False)

    def _has_finding(self, result: subprocess.CompletedProcess[str]) -> bool:
        return result.returncode != 0 and self._finder.finding in result.stdout

    def _find_seed(self, first: int) -> int:
        """Returns the first seed with the expected finding. Other findings do not count."""
        seed, end, others = first, first + MOST_SEEDS, []
        while seed < end:
            result = self._run(["--first", str(seed), "--runs", str(end - seed), "--until-failure"], with_bug=True)
            if not (failure := FAILED_SEED.search(result.stdout)):
                others.append(result.stdout)
                break
            if self._has_finding(result):
                return int(failure[1])
            others.append(failure[0])
            seed = int(failure[1]) + 1
        self._bug.reject(f"FAILED: none of {MOST_SEEDS} seeds shows '{self._finder.finding}'. The last results:\n"
                         + "\n".join(others[-5:]))

    def check(self) -> None:
        finder, arguments = self._finder, []
        if finder.seed is not None:
            seed = self._find_seed(finder.seed)
            arguments = ["--first", str(seed), "--runs", "1"]
            if seed != finder.seed:
                print(f"The recorded seed {finder.seed} is out of date, so the search took {seed - finder.seed} more.")
                if os.environ.get("DHT_RECORD_SEEDS"):
                    self._bug.record_seed(finder, seed)
        elif not self._has_finding(result := self._run(["--abort-after=1"], with_bug=True)):
            self._bug.reject(f"FAILED: {finder.command[0]} does not report '{finder.finding}':\n{result.stdout}")
        if (control := self._run(arguments, with_bug=False)).returncode != 0:
            self._bug.reject(f"FAILED: {finder.command[0]} fails without the bug, too:\n{control.stdout}")
        print(*finder.command, *arguments, "finds:", finder.finding)


def main() -> None:
    bug_file, shared_object = (Path(argument).resolve() for argument in sys.argv[1:])
    bug = Bug(bug_file)
    for finder in bug.finders:
        Search(bug, finder, shared_object).check()


if __name__ == "__main__":
    main()
