"""Finds the new files, and runs the checks for their language. check.sh installs the tools and calls this program."""
import argparse
import os
import re
import subprocess
import sys
from collections.abc import Callable, Iterator
from pathlib import Path, PurePath

import clang_tidy
import exemptions

ROOT = Path(__file__).resolve().parents[2]
SUFFIXES = {
    "c++": (".cc", ".cpp", ".h", ".hpp"),
    "shell": (".sh", ".bash"),
    "python": (".py",),
    "javascript": (".js", ".mjs", ".cjs"),
}
SHEBANGS = {"shell": rb"#!.*\b(ba|da|k)?sh\b", "python": rb"#!.*\bpython", "javascript": rb"#!.*\bnode(js)?\b"}
# The files of a published release never change, so nobody could fix a finding in them.
FROZEN = re.compile(r"tests/compatibility/\d+\.\d+\.\d+/")
# The folders of .gitignore, for a source tree without git.
IGNORED_FOLDER = re.compile(r"build[^/]*|subprojects/(?!packagefiles$)[^/]+|(.*/)?\.(cache|git)")
# Python files in the other folders of tests/ are tests, which need no type annotations.
TOOL_FOLDERS = ("tests/bench/", "tests/lint/", "tests/runner/", "tests/sim/planted/")


def walk(folder: Path) -> Iterator[str]:
    for path in folder.iterdir():
        name = path.relative_to(ROOT).as_posix()
        if not path.is_dir():
            yield name
        elif not path.is_symlink() and not IGNORED_FOLDER.fullmatch(name):
            yield from walk(path)


def project_files() -> set[str]:
    """Returns all files that are not ignored, also those that are not committed yet."""
    if (ROOT / ".git").exists():
        names = subprocess.check_output(["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"],
                                        cwd=ROOT, text=True).split("\0")
    else:
        names = list(walk(ROOT))
    return {name for name in names if (ROOT / name).is_file()}


def language_of(name: str) -> str | None:
    for language, suffixes in SUFFIXES.items():
        if name.endswith(suffixes):
            return language
    with (ROOT / name).open("rb") as file:
        first_line = file.readline(200)
    return next((language for language, shebang in SHEBANGS.items() if re.match(shebang, first_line)), None)


def is_test(name: str) -> bool:
    if name.endswith("_test.py"):
        return True
    return name.startswith("tests/") and not name.startswith(TOOL_FOLDERS) and not name.endswith("_bench.py")


def run(*command: str) -> str:
    """Returns the output of a tool that fails, or an empty string."""
    result = subprocess.run(command, cwd=ROOT, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.STDOUT, text=True, check=False)
    return "" if result.returncode == 0 else result.stdout or f"{command[0]} failed with code {result.returncode}\n"


def shellcheck(names: list[str]) -> str:
    return run("shellcheck", "--format=gcc", "--", *names)


def ruff(names: list[str]) -> str:
    return run("ruff", "check", "--config=.ruff.toml", "--no-cache", "--output-format=concise", "--", *names)


def eslint(names: list[str]) -> str:
    return run("eslint", "--config=tests/lint/eslint.config.cjs", "--max-warnings=0", "--", *names)


def mypy(names: list[str]) -> str:
    """Checks each folder by itself, because two folders may have modules of the same name."""
    folders: dict[PurePath, list[str]] = {}
    for name in names:
        folders.setdefault(PurePath(name).parent, []).append(name)
    return "".join(run("mypy", "--config-file=.mypy.ini", f"--cache-dir={os.devnull}", "--", *files)
                   for files in folders.values())


def check_files(names: list[str], build: Path) -> bool:
    """Prints the findings and a line for each tool. Returns True if there is no finding."""
    files = {language: [name for name in names if language_of(name) == language] for language in SUFFIXES}
    tools: list[tuple[str, Callable[[list[str]], str], list[str]]] = [
        ("shellcheck", shellcheck, files["shell"]),
        ("ruff", ruff, files["python"]),
        ("mypy", mypy, [name for name in files["python"] if not is_test(name)]),
        ("eslint", eslint, files["javascript"]),
        ("clang-tidy", lambda chosen: clang_tidy.check(ROOT, build, chosen), files["c++"]),
    ]
    is_clean = True
    for tool, check, chosen in tools:
        if chosen:
            findings = check(chosen)
            print(f"{findings}{tool}: {'FAILED' if findings else 'OK'}, files: {len(chosen)}", flush=True)
            is_clean = is_clean and not findings
    return is_clean


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--build", type=Path, required=True, help="a directory with compile_commands.json")
    parser.add_argument("files", type=Path, nargs="*", help="by default all files")
    arguments = parser.parse_args()
    for file in arguments.files:
        if not file.is_file() or not file.resolve().is_relative_to(ROOT):
            parser.error(f"{file} is not a file in {ROOT}")
    named = {file.resolve().relative_to(ROOT).as_posix() for file in arguments.files}

    files = project_files()
    entries = exemptions.read_list(ROOT)
    errors = exemptions.list_errors(ROOT, entries, files)
    if errors:
        print("\n".join(errors))
        return 1
    exempt = {present for _, present in entries if present != exemptions.DELETED}
    new = {name for name in named or files if name not in exempt and not FROZEN.match(name) and language_of(name)}
    for name in sorted(named - new):
        print(f"{name} is not checked, because it is {'exempt' if language_of(name) else 'in no checked language'}.")
    return 0 if check_files(sorted(new), arguments.build.resolve()) else 1


if __name__ == "__main__":
    sys.exit(main())
