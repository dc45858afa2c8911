"""Reads the tests of a build from Meson, and groups them into batches: one build and one `meson test` for each."""
import dataclasses
import json
import os
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from steps import BEFORE_A_RELEASE, BENCHMARKS, WAITING_SUITES, Build, Step, step_of

# Batches run in this order. Tests that wait come first, because the later batches are compiled meanwhile. An
# outdated planted bug fails its build, which must not keep other tests from running.
KINDS = ("waiting", "computing", "planted", "benchmarks")
# Runs each test through wrapper.sh.
SETUP = "isolated"


@dataclasses.dataclass(frozen=True)
class Test:
    name: str
    step: Step
    kind: str
    targets: tuple[str, ...]


@dataclasses.dataclass(frozen=True)
class Batch:
    name: str
    build: Build
    kind: str
    tests: tuple[Test, ...]

    @property
    def result_file(self) -> Path:
        return Path(self.build.directory, "meson-logs", f"{self.name}-{SETUP}.json")

    def build_command(self, cores: int) -> list[str]:
        targets = sorted({target for test in self.tests for target in test.targets})
        return ["ninja", "-C", self.build.directory, f"-j{cores}", "-k0", "build.ninja", *targets]

    def test_command(self, cores: int) -> list[str]:
        at_a_time = cores + 1 if self.kind == "waiting" else cores
        return ["meson", "test", "-C", self.build.directory, "--no-rebuild", f"--logbase={self.name}",
                f"--setup={SETUP}", f"--num-processes={at_a_time}",
                f"--timeout-multiplier={self.build.timeout_multiplier}",
                *(["--benchmark", "--verbose"] if self.kind == "benchmarks" else []),
                *(test.name for test in self.tests)]


def read_tests(build: Build) -> list[Test]:
    def introspect(part: str) -> Any:
        return json.loads(Path(build.directory, "meson-info", f"intro-{part}.json").read_text(encoding="utf-8"))

    files = {target["id"]: os.path.relpath(target["filename"][0], build.directory) for target in introspect("targets")}

    def targets_of(test: Any) -> tuple[str, ...]:
        return tuple(files[target] for target in test["depends"])

    tests = []
    for test in introspect("tests"):
        suites = frozenset(suite.partition(":")[2] for suite in test["suite"])
        if step := step_of(build, suites):
            kind = "waiting" if suites & WAITING_SUITES else "planted" if "planted" in suites else "computing"
            tests.append(Test(test["name"], step, kind, targets_of(test)))
    if build == BENCHMARKS.build:
        tests += [Test(test["name"], BENCHMARKS, "benchmarks", targets_of(test)) for test in introspect("benchmarks")]
    return tests


def batches_of(tests: Collection[Test], builds: Iterable[Build]) -> list[Batch]:
    """CI's steps share batches. The release command ends one step after the other, so an interrupt loses only one."""
    def split(name: str, build: Build, chosen: list[Test]) -> list[Batch]:
        return [Batch(f"{name}-{kind}", build, kind, of_kind) for kind in KINDS
                if (of_kind := tuple(test for test in chosen if test.kind == kind))]

    shared = [test for test in tests if test.step not in BEFORE_A_RELEASE]
    groups = [[batch] for build in builds
              for batch in split(build.name, build, [test for test in shared if test.step.build == build])]
    groups += [split(step.name, step.build, [test for test in tests if test.step == step]) for step in BEFORE_A_RELEASE]
    in_order = sorted(filter(None, groups), key=lambda group: KINDS.index(group[0].kind))
    return [batch for group in in_order for batch in group]
