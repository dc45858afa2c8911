#!/usr/bin/env python3
"""Checks that all C++ code in the README is part of an example, which CI compiles and runs.

Usage: check_readme.py SOURCE_ROOT
"""
import pathlib
import re
import sys

SECTION = "## In your program\n"


def blocks(section):
    """The indented blocks of C++ code. Shell commands begin with a dollar sign."""
    for block in re.findall(r"(?:^    .*\n)+", section, re.MULTILINE):
        if not block.lstrip().startswith("$"):
            yield block


def plain(code):
    """The code without indentation. Examples listen on port 0, so that they can run at the same time."""
    lines = (line.strip() for line in code.splitlines())
    return re.sub(r"(localhost:|\.port = )\d+", r"\g<1>0", "\n".join(lines))


def main():
    root = pathlib.Path(sys.argv[1])
    readme = (root / "README.md").read_text(encoding="utf-8")
    section = readme.partition(SECTION)[2].partition("\n## ")[0]
    examples = [plain(file.read_text(encoding="utf-8")) for file in sorted((root / "examples").glob("*.cc"))]
    found = list(blocks(section))
    if not found:
        sys.exit(f"README.md has no C++ code after the heading {SECTION.strip()!r}")
    bad = [block for block in found if not any(plain(block) in example for example in examples)]
    for block in bad:
        print(f"README.md has code that is in no file of examples/:\n{block}")
    print(f"{len(found)} pieces of code, {len(bad)} of them bad")
    sys.exit(1 if bad else 0)


main()
