"""Counts the results, and writes the end of the output: the times, the failures with their logs, and the last line."""
import dataclasses
import enum
import json
import re
from collections.abc import Iterable

# wrapper.sh ends each log with this line.
CPU_LINE = re.compile(r"^CPU time: (\d+)m([\d.]+)s (\d+)m([\d.]+)s\n?", re.MULTILINE)
ERROR_LINE = re.compile(r"\b(FAIL|FAILED|ERROR|FATAL)\b|\berror:|Sanitizer|invariant broken|Traceback")
# Some CI services keep only the end of the output, so all failures share this number of lines.
LINES_OF_ALL_LOGS = 240
LEAST_LINES_OF_A_LOG = 12
LONGEST_LINE = 240


class Verdict(enum.Enum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclasses.dataclass(frozen=True)
class Result:
    step: str
    name: str
    verdict: Verdict
    log: str = ""
    wall_s: float = 0
    cpu_s: float = 0


def results_of(meson_log: str, steps: dict[str, str], if_missing: Verdict = Verdict.FAILED) -> list[Result]:
    """Returns a result for each test of `steps`, which maps names to steps, also if Meson has no record of it."""
    records = {}
    for line in meson_log.splitlines():
        try:
            record = json.loads(line)
        except ValueError:  # Meson was ended in the middle of a line
            continue
        # Meson writes "project:suite / name", or in later versions "suite - project:name".
        records[re.split(" / |:", record["name"])[-1]] = record
    results = []
    for name, step in steps.items():
        if (record := records.get(name)) is None:
            results.append(Result(step, name, if_missing, "Meson has no result of this test."))
            continue
        verdict = {"OK": Verdict.PASSED, "SKIP": Verdict.SKIPPED}.get(record["result"], Verdict.FAILED)
        log = record["stdout"] + record.get("stderr", "")
        times = CPU_LINE.findall(log)
        user_min, user_s, system_min, system_s = map(float, times[-1] if times else (0, 0, 0, 0))
        cpu_s = 60 * (user_min + system_min) + user_s + system_s
        log = CPU_LINE.sub("", log)
        if verdict == Verdict.FAILED:
            log += f"\n{record['result']} after {record['duration']:.0f} s, exit code {record['returncode']}"
        results.append(Result(step, name, verdict, log, record["duration"], cpu_s))
    return results


def excerpt(log: str, most_lines: int) -> str:
    """Returns the lines around the first error, and the last lines."""
    lines = [line[:LONGEST_LINE] for line in log.splitlines() if line.strip()]
    first_error = next((number for number, line in enumerate(lines) if ERROR_LINE.search(line)), len(lines))
    start = max(first_error - most_lines // 6, 0)
    if start >= len(lines) - most_lines:
        return "\n".join(lines[-most_lines:])
    tail = most_lines // 3
    return "\n".join([*lines[start:start + most_lines - tail - 1], "...", *lines[-tail:]])


class Report:

    def __init__(self) -> None:
        self._results: list[Result] = []
        self._times: list[tuple[str, float, float]] = []

    def add_time(self, name: str, wall_s: float, cpu_s: float) -> None:
        self._times.append((name, wall_s, cpu_s))

    def add(self, results: Iterable[Result]) -> None:
        self._results += results

    def having(self, verdict: Verdict) -> list[Result]:
        return [result for result in self._results if result.verdict == verdict]

    def verdicts_of(self, step: str) -> list[Verdict]:
        return [result.verdict for result in self._results if result.step == step]

    def text(self, wall_s: float, notes: Iterable[str] = ()) -> str:
        lines = ["", "== Times in seconds. Builds and tests overlap, so the wall times do not add up.",
                 f"{'':32}{'wall':>7}{'CPU':>7}"]
        rows = list(self._times)
        for step in dict.fromkeys(result.step for result in self._results):
            tests = [result for result in self._results if result.step == step]
            rows.append((f"{step} ({len(tests)})", sum(test.wall_s for test in tests),
                         sum(test.cpu_s for test in tests)))
        rows.append(("whole run", wall_s, sum(row[2] for row in rows)))
        lines += [f"{name:32}{wall:7.0f}{cpu:7.0f}" for name, wall, cpu in rows]

        failed, skipped = self.having(Verdict.FAILED), self.having(Verdict.SKIPPED)
        for result in failed:
            most_lines = max(LINES_OF_ALL_LOGS // len(failed), LEAST_LINES_OF_A_LOG)
            lines += ["", f"== Log of {result.step} / {result.name}", excerpt(result.log, most_lines)]
        lines.append("")
        for result in skipped:
            reason = re.search(r"SKIPPED: (.*)", result.log)
            lines.append(f"SKIPPED: {result.step} / {result.name}{': ' + reason[1] if reason else ''}")
        lines += [f"FAILED: {result.step} / {result.name}" for result in failed]
        lines += notes
        lines.append(", ".join(f"{len(self.having(verdict))} {verdict.value}" for verdict in Verdict))
        return "\n".join(lines)
