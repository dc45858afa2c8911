"""Chooses the steps for the difference between a commit and the working tree."""
import os
import subprocess
from collections.abc import Sequence
from pathlib import Path

from change_rules import RULES
from steps import BEFORE_A_RELEASE, EACH_CHANGE, Step

MOST_NAMED_FILES = 2


class GitError(Exception):
    """The changed files are unknown. The message says why."""


def git(root: Path, *arguments: str) -> str:
    try:
        result = subprocess.run(["git", *arguments], cwd=root, capture_output=True, check=False)
    except OSError as error:
        raise GitError(f"git cannot be run: {error.strerror}") from error
    if result.returncode != 0:
        raise GitError(f"git says: {result.stderr.decode(errors='replace').strip()}")
    return os.fsdecode(result.stdout)


def changed_files(root: Path, base: str) -> list[str]:
    """Has committed, uncommitted and untracked files, and both names of a renamed file. Raises GitError."""
    untracked = git(root, "ls-files", "-z", "--others", "--exclude-standard")
    try:
        git(root, "cat-file", "-e", "--", f"{base}^{{commit}}")
    except GitError as error:
        raise GitError(f"'{base}' is not a commit of this repository. Name a branch, a tag or a commit") from error
    tracked = git(root, "diff", "-z", "--name-only", "--no-renames", "--relative", "--end-of-options", base, "--")
    return sorted(set(f"{tracked}{untracked}".split("\0")) - {""})


def name_some(files: Sequence[str]) -> str:
    # A file's name need not be UTF-8.
    text = os.fsencode(", ".join(files[:MOST_NAMED_FILES])).decode(errors="replace")
    others = len(files) - MOST_NAMED_FILES
    return f"{text} and {others} more" if others > 0 else text


class Choice:
    """The steps that the changed files need, and the reason for each."""

    def __init__(self, root: Path, files: Sequence[str]) -> None:
        self._files = files
        self._unknown_files: list[str] = []
        self._files_of_step: dict[str, list[str]] = {}
        for file in files:
            rules = [rule for rule in RULES if rule.applies_to(root, file)]
            if not rules:
                self._unknown_files.append(file)
            for name in {name for rule in rules for name in rule.steps}:
                self._files_of_step.setdefault(name, []).append(file)

    def steps(self) -> list[Step]:
        return [*EACH_CHANGE, *self._release_steps()] if self._files else []

    def explain(self, base: str) -> str:
        if not self._files:
            return f"== No file differs from {base}, so no step is needed."
        lines = [f"== Files that differ from {base}: {len(self._files)}",
                 f"Each change needs the steps of 'all': {' '.join(step.name for step in EACH_CHANGE)}"]
        if self._unknown_files:
            lines.append(f"No rule in tests/runner/change_rules.py knows {name_some(self._unknown_files)}, "
                         "so all steps of 'prerelease' are needed, too.")
        width = max(len(step.name) for step in BEFORE_A_RELEASE)
        for step in self._release_steps():
            files = self._files_of_step.get(step.name, self._unknown_files)
            lines.append(f"  {step.name:{width}}  for {name_some(files)}")
        return "\n".join(lines)

    def _release_steps(self) -> list[Step]:
        return [step for step in BEFORE_A_RELEASE if self._unknown_files or step.name in self._files_of_step]
