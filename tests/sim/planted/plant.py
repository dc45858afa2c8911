#!/usr/bin/env python3
"""Writes a copy of a source file of the library with one bug planted in it, and compiles the copy.

Usage: plant.py BUG SOURCE_ROOT COPY COMPILER [ARGUMENT...]

bug.py describes the file BUG. The arguments must make the compiler write a dependency file, named by -MF.
"""
import pathlib
import subprocess
import sys

from bug import Bug


def main():
    bug_file, root, copy, *compiler = sys.argv[1:]
    bug = Bug(pathlib.Path(bug_file))
    source = pathlib.Path(root) / bug.source
    pathlib.Path(copy).write_text(bug.planted_in(source), encoding="utf-8")
    if code := subprocess.call([*compiler, "-iquote", source.parent, copy]):
        sys.exit(code)
    depfile = pathlib.Path(compiler[compiler.index("-MF") + 1])
    escaped = str(source).replace(" ", "\\ ")
    depfile.write_text(f"{depfile.read_text(encoding='utf-8').rstrip()} {escaped}\n", encoding="utf-8")


main()
