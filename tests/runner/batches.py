"""Reads the tests of a build from Meson, and groups them into batches: one build and one `meson test` for each."""
import dataclasses
import json
import os
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any

from steps import BENCHMARKS, WAITING_SUITES, Build, Step, step_of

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
    build: Build
    kind: str
    tests: tuple[Test, ...]

    @property
    def name(self) -> str:
        return f"{self.build.name}-{self.kind}"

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
    batches = [Batch(build, kind, tuple(test for test in tests if (test.step.build, test.kind) == (build, kind)))
               for build in builds for kind in KINDS]
    return sorted((batch for batch in batches if batch.tests), key=lambda batch: KINDS.index(batch.kind))
