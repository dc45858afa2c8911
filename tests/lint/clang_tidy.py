"""Runs clang-tidy on chosen sources and headers, with the compiler options of a Meson build.

Most of the time goes into the standard library's headers, so many files are checked as one translation unit.
"""
import concurrent.futures
import dataclasses
import json
import os
import re
import shlex
import subprocess
import tempfile
from collections.abc import Iterator
from pathlib import Path

PROGRAM = "clang-tidy-22"
UNITY_FILE = re.compile(r"-unity\d+\.cpp$")
UNITY_INCLUDE = re.compile(r"^#include ?<(.+)>$", re.MULTILINE)
DIAGNOSTIC_START = re.compile(r"^(?=(?:.+:\d+:\d+: )?(?:warning|error): )", re.MULTILINE)
COMPILE_ERROR = "[clang-diagnostic-error]"
# dht/asio.h says why clang needs the macro. Compiler warnings are left to the builds.
CLANG_OPTIONS = ("-DASIO_HAS_CO_AWAIT", "-w")
# The targets below each of these folders share a translation unit. Any other target has its own.
SHARED_UNITS = ("libdht/src/", "libdht/server/", "apps/", "examples/", "tests/unit/", "tests/")
# Each program of a unit gets its own name for these.
ENTRY_POINTS = ("main", "LLVMFuzzerTestOneInput")


@dataclasses.dataclass(frozen=True)
class Target:
    name: str
    options: tuple[str, ...]


def preprocessor_options(command: str, directory: Path) -> Iterator[str]:
    """Yields the options that change the meaning of the code. clang does not know some of the others."""
    words = iter(shlex.split(command))
    for word in words:
        if match := re.match(r"(-I|-isystem|-include)(.*)", word):
            yield match[1] + str((directory / (match[2] or next(words))).resolve())
        elif word.startswith(("-D", "-U", "-std=", "-pthread")):
            yield word


def read_targets(database: Path) -> dict[Path, Target]:
    """Maps each C++ source of compile_commands.json to its target, also the sources inside unity files."""
    targets: dict[Path, Target] = {}
    for entry in json.loads(database.read_text(encoding="utf-8")):
        directory = Path(entry["directory"])
        file = directory / entry["file"]
        is_unity = UNITY_FILE.search(file.name)
        sources = UNITY_INCLUDE.findall(file.read_text(encoding="utf-8")) if is_unity else [file]
        target = Target(str(Path(entry["output"]).parent), tuple(preprocessor_options(entry["command"], directory)))
        for source in map(Path, sources):
            if source.suffix != ".c":
                targets.setdefault(source.resolve(), target)
    return targets


def target_of(file: Path, targets: dict[Path, Target]) -> Target:
    """A header, or a source that this build leaves out, gets the target of the source with the most similar path."""
    return targets.get(file) or targets[max(targets, key=lambda source: len(os.path.commonprefix([source, file])))]


def findings_in(files: list[Path], options: list[str], config: Path) -> list[str]:
    """Checks the files as one translation unit. Of other files only compile errors are reported."""
    header_filter = "/(" + "|".join(re.escape(file.name) for file in files) + ")$"
    with tempfile.NamedTemporaryFile("w", suffix=".cc", encoding="utf-8") as unit:
        for number, file in enumerate(files):
            unit.writelines(f"#undef {name}\n#define {name} entry_{number}  // NOLINT\n" for name in ENTRY_POINTS)
            unit.write(f'#include "{file}"  // NOLINT\n')
        unit.flush()
        result = subprocess.run([PROGRAM, "--quiet", f"--config-file={config}", f"--header-filter={header_filter}",
                                 unit.name, "--", *options], capture_output=True, text=True, check=False)
    diagnostics = [text for text in DIAGNOSTIC_START.split(result.stdout) if text.strip()]
    if result.returncode < 0 or (result.returncode != 0 and not diagnostics):
        return [f"clang-tidy failed with code {result.returncode} on {', '.join(map(str, files))}:\n{result.stderr}"]
    return [text for text in diagnostics if COMPILE_ERROR in text or Path(text.split(":")[0]).resolve() in files]


def check(root: Path, build: Path, names: list[str]) -> str:
    """Returns the findings, or an empty string."""
    database = build / "compile_commands.json"
    if not database.is_file():
        return f"{database} is missing, and clang-tidy needs it. Build first: sh tests/run.sh\n"
    targets = read_targets(database)
    target_by_file = {file: target_of(file, targets) for file in ((root / name).resolve() for name in names)}
    units: dict[str, list[Path]] = {}
    for file, target in sorted(target_by_file.items(), key=lambda item: (item[1].name, item[0])):
        units.setdefault(next(filter(target.name.startswith, SHARED_UNITS), target.name), []).append(file)
    # A file with a borrowed target may need the include directories of any other target. These are searched last.
    all_includes = sorted({"-idirafter" + option[2:] for target in targets.values() for option in target.options
                           if option.startswith(f"-I{root}/")})

    def check_unit(files: list[Path]) -> list[str]:
        options = dict.fromkeys(option for file in files for option in target_by_file[file].options)
        findings = findings_in(files, [*options, *all_includes, *CLANG_OPTIONS], root / ".clang-tidy")
        errors = [text.splitlines()[0] for text in findings if COMPILE_ERROR in text]
        if len(files) == 1 or not errors:
            return findings
        # Files that compile alone may define the same name.
        print(f"Splitting a unit of {len(files)} files, which takes longer: {errors[0]}", flush=True)
        return check_unit(files[:len(files) // 2]) + check_unit(files[len(files) // 2:])

    with concurrent.futures.ThreadPoolExecutor(max_workers=len(os.sched_getaffinity(0))) as pool:
        largest_first = sorted(units.values(), key=len, reverse=True)
        return "".join(text for findings in pool.map(check_unit, largest_first) for text in findings)
