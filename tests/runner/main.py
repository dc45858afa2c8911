"""Builds and runs the tests. Whole logs are in build/logs and build/*/meson-logs."""
import argparse
import concurrent.futures
import os
import signal
import sys
import time
from collections.abc import Sequence
from pathlib import Path

import steps
from batches import Batch, batches_of, read_tests
from changed_steps import Choice, GitError, changed_files
from commands import AT_IDLE_PRIORITY, Commands
from member_files import MemberFiles
from passed_steps import PassedSteps
from report import Report, Result, Verdict, results_of
from steps import Build, Step

LOGS = Path("build/logs")
EXIT_INTERRUPTED = 130
CHANGED = "changed"
USAGE = f"""%(prog)s [--list] [STEP ...]
       %(prog)s [--list] {CHANGED} BASE"""
DESCRIPTION = f"""{__doc__}

'{CHANGED} BASE' chooses the steps for the files that differ between the commit BASE and the working tree:
those of 'all', and those of 'prerelease' that tests/runner/change_rules.py names for these files."""


class Run:
    """One thread builds the batches in order, on idle CPU time. The calling thread tests each built batch."""

    def __init__(self, chosen: Sequence[Step], report: Report, passed: PassedSteps) -> None:
        self._chosen = chosen
        self._report = report
        self._passed = passed
        self._commands = Commands()
        self._cores = len(os.sched_getaffinity(0))

    def run(self) -> None:
        builder = concurrent.futures.ThreadPoolExecutor(max_workers=1)
        try:
            # The first build needs few packages, so it runs while the others are installed.
            if not self._install("install for building",
                                 [step for step in self._chosen if step.name in steps.BUILT_WITH_PACKAGES]):
                return
            first = self._find_batches(steps.BUILDS[:1])
            built = {batch.name: builder.submit(self._build, batch, is_first=True) for batch in first[:1]}
            self._install("install", self._chosen)
            found = first + self._find_batches(steps.BUILDS[1:])
            batches = batches_of([test for batch in found for test in batch.tests], steps.BUILDS)
            builds = [built.get(batch.name) or builder.submit(self._build, batch, is_first=not built and not number)
                      for number, batch in enumerate(batches)]
            last_batches = {test.step: batch for batch in batches for test in batch.tests}
            for batch, is_built in zip(batches, builds, strict=True):
                if is_built.result():
                    self._test(batch)
                else:
                    self._report.add(Result(test.step.name, test.name, Verdict.SKIPPED, "SKIPPED: its build failed")
                                     for test in batch.tests)
                for step, last in last_batches.items():
                    if last is batch:
                        self._passed.record(step, self._report.verdicts_of(step.name))
        finally:
            self._commands.stop()
            builder.shutdown(cancel_futures=True)

    def _install(self, name: str, chosen: Sequence[Step]) -> bool:
        return self._prepare(name, ["sh", "tests/provide.sh", *(step.name for step in chosen)], is_interactive=True)

    def _prepare(self, name: str, command: Sequence[str], *, is_interactive: bool = False) -> bool:
        """Runs a command that is no test. Only its failure counts."""
        log = LOGS / f"{name.replace(' ', '-')}.log"
        print(f"== {name}; the log is {log}", flush=True)
        finished = self._commands.run(command, log, is_interactive=is_interactive)
        self._report.add_time(name, finished.wall_s, finished.cpu_s)
        if finished.exit_code != 0:
            text = log.read_text(encoding="utf-8", errors="replace") if log.exists() else ""
            self._report.add([Result("preparation", name, Verdict.FAILED, text)])
        return finished.exit_code == 0

    def _set_up(self, build: Build) -> bool:
        """Configures the build anew, so that it finds new packages and tests. Objects are kept."""
        directory = Path(build.directory)
        options_file = directory / "options.txt"
        options = " ".join(build.options)
        is_set_up = (directory / "build.ninja").exists()
        if is_set_up and options_file.exists() and options_file.read_text(encoding="utf-8") == options:
            # With options, Meson 1.0 would reset the optimization to that of the build type.
            # Ninja then regenerates its file once more. If it compiles in that same call, the next call may compile
            # again, and so link programs that tests are using.
            return (self._prepare(f"setup {build.name}", ["meson", "setup", "--reconfigure", build.directory])
                    and self._prepare(f"regenerate {build.name}", ["ninja", "-C", build.directory, "build.ninja"]))
        if not self._prepare(f"setup {build.name}",
                             ["meson", "setup", *(["--wipe"] if is_set_up else []), build.directory, *build.options]):
            return False
        options_file.write_text(options, encoding="utf-8")
        return True

    def _find_batches(self, among: Sequence[Build]) -> list[Batch]:
        builds = [build for build in among
                  if any(step.build == build for step in self._chosen) and self._set_up(build)]
        tests = [test for build in builds for test in read_tests(build) if test.step in self._chosen]
        for step in self._chosen:
            if step.build in among and not any(test.step == step for test in tests):
                reason = "its build has no such test" if step.build in builds else "its build could not be set up"
                self._report.add([Result(step.name, step.name, Verdict.SKIPPED, f"SKIPPED: {reason}")])
        return batches_of(tests, builds)

    def _build(self, batch: Batch, *, is_first: bool) -> bool:
        priority = () if is_first else AT_IDLE_PRIORITY
        return self._prepare(f"build {batch.name}", [*priority, *batch.build_command(self._cores)])

    def _test(self, batch: Batch) -> None:
        print(f"== test {batch.name}", flush=True)
        batch.result_file.unlink(missing_ok=True)
        steps_of_tests = {test.name: test.step.name for test in batch.tests}
        if_missing = Verdict.SKIPPED  # after an interrupt
        member_files = MemberFiles()
        try:
            self._commands.run(batch.test_command(self._cores))
            if_missing = Verdict.FAILED
        finally:
            log = batch.result_file.read_text(encoding="utf-8") if batch.result_file.exists() else ""
            self._report.add(results_of(log, steps_of_tests, if_missing))
            self._report.add(member_files.failures(steps_of_tests.values()))


def choose_steps(parser: argparse.ArgumentParser, names: Sequence[str], passed: PassedSteps) -> list[Step]:
    """A step of the release command that has passed for these sources runs again only if it is named."""
    choices: dict[str, Sequence[Step]] = {**steps.GROUPS, **{step.name: [step] for step in steps.STEPS}}
    if CHANGED in names:
        if len(names) != 2 or names[0] != CHANGED:
            parser.error(f"'{CHANGED}' needs one commit and no step, as in '{CHANGED} main'. Nothing was run.")
        try:
            choice = Choice(Path.cwd(), changed_files(Path.cwd(), names[1]))
        except GitError as error:
            parser.error(f"{error}. Nothing was run.")
        print(choice.explain(names[1]), flush=True)
        needed = choice.steps()
    elif unknown := [name for name in names if name not in choices]:
        parser.error(f"'{unknown[0]}' is not a step. Nothing was run. Steps: {' '.join(choices)}")
    else:
        needed = list(dict.fromkeys(step for name in names for step in choices[name]))
    missing = passed.missing()
    named = [] if CHANGED in names else names
    earlier = [step for step in needed
               if step in steps.BEFORE_A_RELEASE and step not in missing and step.name not in named]
    if earlier:
        print(f"== Already passed for these sources: {' '.join(step.name for step in earlier)}", flush=True)
    return [step for step in needed if step not in earlier]


def main() -> int:
    parser = argparse.ArgumentParser(prog="sh tests/run.sh", usage=USAGE, description=DESCRIPTION,
                                     epilog=steps.describe(), formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="STEP", help="steps, 'all' or 'prerelease'; by default basic")
    parser.add_argument("--list", action="store_true", help="print the chosen steps, and run nothing")
    arguments = parser.parse_intermixed_args()
    names = arguments.names or [steps.BASIC.name]
    passed = PassedSteps(Path.cwd())
    chosen = choose_steps(parser, names, passed)
    if arguments.list:
        print(f"Steps to run: {' '.join(step.name for step in chosen) or 'none'}")
        return 0

    LOGS.mkdir(parents=True, exist_ok=True)
    for number in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(number, signal.default_int_handler)
    started = time.monotonic()
    is_release = "prerelease" in names and CHANGED not in names
    report = Report()
    is_interrupted = False
    try:
        if chosen:
            Run(chosen, report, passed).run()
    except KeyboardInterrupt:
        report.add([Result("preparation", "run", Verdict.FAILED, "Interrupted. The remaining tests did not run.")])
        is_interrupted = True
    missing = [step.name for step in passed.missing()] if is_release else []
    notes = [f"Steps that have not passed for these sources: {' '.join(missing) or 'none'}"] if is_release else []
    print(report.text(time.monotonic() - started, notes))
    if is_interrupted:
        return EXIT_INTERRUPTED
    # Root can run every check, so a gate that skips one is broken.
    may_skip = os.geteuid() != 0 or not set(names) & {*steps.GROUPS, CHANGED}
    return 1 if report.having(Verdict.FAILED) or ((report.having(Verdict.SKIPPED) or missing) and not may_skip) else 0


if __name__ == "__main__":
    sys.exit(main())
