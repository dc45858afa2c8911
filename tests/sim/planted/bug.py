"""Reads a planted bug: what is wrong, who must find it, and a diff without line numbers.

    A sentence that says what is wrong.
    libdht/src/part/file.cc
    found by: sim --kind chaos
    finding: text that the output must contain
    seed: 17
    @@
     a line that stays
    -a line that goes
    +a line that comes in its place

A bug has one or more finders. Each is a test program with its arguments, and the expected finding. For a simulator,
`seed` says where the search begins. One change follows each @@. The lines that stay and go must be in the source
exactly once, next to each other. Otherwise the build fails, so that somebody adapts the bug to the source.
"""
import dataclasses
import shlex
import sys
from pathlib import Path
from typing import NoReturn


@dataclasses.dataclass
class Finder:
    command: list[str]
    finding: str = ""
    seed: int | None = None
    seed_line: int = 0


class Bug:
    def __init__(self, path: Path) -> None:
        self.path = path
        self.finders: list[Finder] = []
        self.changes: list[tuple[list[str], list[str]]] = []
        self.sentence, self.source, *lines = path.read_text(encoding="utf-8").splitlines()
        for number, line in enumerate(lines, start=2):
            if line == "@@":
                self.changes.append(([], []))
            elif self.changes:
                self._read_change(line)
            else:
                self._read_finder(line, number)
        if not self.changes or any(original == replacement for original, replacement in self.changes):
            self.reject("it changes nothing")
        if not self.finders or not all(finder.finding for finder in self.finders):
            self.reject('it needs a line "found by: PROGRAM", and after each such line a line "finding: TEXT"')

    def _read_finder(self, line: str, number: int) -> None:
        key, _, value = line.partition(": ")
        if key == "found by":
            self.finders.append(Finder(shlex.split(value)))
        elif key == "finding" and self.finders:
            self.finders[-1].finding = value
        elif key == "seed" and self.finders and value.isdigit():
            self.finders[-1].seed, self.finders[-1].seed_line = int(value), number
        else:
            self.reject(f'"{line}" is neither a line of a finder nor the @@ before a change')

    def _read_change(self, line: str) -> None:
        if line[:1] not in (" ", "-", "+"):
            self.reject(f'"{line}" is neither a line of a change nor the @@ before one')
        original, replacement = self.changes[-1]
        original += [line[1:]] if line[0] != "+" else []
        replacement += [line[1:]] if line[0] != "-" else []

    def reject(self, why: str) -> NoReturn:
        sys.exit(f"planted bug {self.path.stem}: {why}")

    def record_seed(self, finder: Finder, seed: int) -> None:
        lines = self.path.read_text(encoding="utf-8").splitlines()
        lines[finder.seed_line] = f"seed: {seed}"
        self.path.write_text("\n".join(lines) + "\n", encoding="utf-8")

    def _place_of(self, original: list[str], lines: list[str]) -> int:
        size = len(original)
        places = [at for at in range(len(lines) - size + 1) if lines[at:at + size] == original]
        if len(places) != 1:
            self.reject(f"these lines are {len(places)} times in {self.source}, not once; see what has become of "
                        "them, and plant it anew:\n" + "\n".join(original))
        return places[0]

    def planted_in(self, file: Path) -> str:
        """Returns the changed copy of the source. Messages of the compiler name the lines of the source."""
        lines = file.read_text(encoding="utf-8").splitlines()
        places = sorted((self._place_of(original, lines), len(original), replacement)
                        for original, replacement in self.changes)
        copy, done = [f'#line 1 "{file}"'], 0
        for place, size, replacement in places:
            copy += [*lines[done:place], *replacement, f'#line {place + size + 1} "{file}"']
            done = place + size
        return "\n".join(copy + lines[done:]) + "\n"
