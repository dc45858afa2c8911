"""The figures of a step, their tables, and the verdict on their growth."""
import dataclasses
from collections.abc import Callable, Mapping

from settings import MB

# A figure may grow this much faster than the data, because larger tables have more levels to compact.
GROWTH_TOLERANCE = 1.5
# Smaller figures count as this large: a single flush or a single timer can decide them.
NOISE_BYTES = 32 * MB
NOISE_SECONDS = 1.0
# The fill is the preparation. Its write amplification grows with the number of levels, as in any LSM tree.
UNJUDGED_STEPS = ("fill",)


@dataclasses.dataclass(frozen=True)
class Figures:
    seconds: float
    sent_bytes: float
    written_bytes: float
    peak_memory_bytes: int
    p99_seconds: float
    longest_seconds: float
    longest_call_seconds: float
    failed_requests: int
    lapsed_leases: int


COLUMNS: dict[str, Callable[[Figures], float]] = {
    "seconds": lambda figures: figures.seconds,
    "sent MB": lambda figures: figures.sent_bytes / MB,
    "written MB": lambda figures: figures.written_bytes / MB,
    "peak MiB": lambda figures: figures.peak_memory_bytes / 2**20,
    "p99 ms": lambda figures: figures.p99_seconds * 1000,
    "longest ms": lambda figures: figures.longest_seconds * 1000,
    "one call ms": lambda figures: figures.longest_call_seconds * 1000,
    "failed": lambda figures: figures.failed_requests,
    "lapsed leases": lambda figures: figures.lapsed_leases,
}


class Verdict:
    """Collects the failures after which the run can go on."""

    def __init__(self) -> None:
        self.failures: list[str] = []
        self.context = ""

    def expect(self, condition: bool, failure: str) -> None:
        if not condition:
            self.failures.append(self.context + failure)
            note(f"FAILED: {failure}")


def note(text: str) -> None:
    print(f"    {text}", flush=True)


def print_line(title: str, cells: list[str]) -> None:
    widths = [max(len(name), 8) + 2 for name in COLUMNS]
    line = f"{title:24}" + "".join(cell.rjust(width) for cell, width in zip(cells, widths, strict=True))
    print(line.rstrip(), flush=True)


def print_heading(title: str) -> None:
    print()
    print_line(title, list(COLUMNS))


def print_figures(title: str, figures: Figures) -> None:
    numbers = [column(figures) for column in COLUMNS.values()]
    print_line(title, [str(number) if isinstance(number, int) else f"{number:.1f}" for number in numbers])


def report_growth(results: Mapping[float, Mapping[str, Figures]], verdict: Verdict) -> None:
    """Compares the largest size with the smallest. `results` has the figures by gigabytes and step."""
    least, most = min(results), max(results)
    limit = most / least * GROWTH_TOLERANCE
    print(f"\nThe data grows {most / least:.1f} times, so a figure may grow {limit:.1f} times. "
          f"Figures under {NOISE_BYTES // MB} MB or {NOISE_SECONDS:.0f} s count as that much.")
    print_heading("step")
    for step, large in results[most].items():
        small = results[least][step]
        for gigabytes, steps in results.items():
            print_figures(f"{step}, {gigabytes:g} GB", steps[step])
        print_line("  growth", [f"x{column(large) / column(small):.1f}" if column(small) >= 0.05 else "-"
                                for column in COLUMNS.values()])
        if large.seconds > limit * max(small.seconds, NOISE_SECONDS):
            note("SLOW: the time grows faster than the data")
        if step not in UNJUDGED_STEPS:
            for what, before, after in (("sent", small.sent_bytes, large.sent_bytes),
                                        ("written", small.written_bytes, large.written_bytes)):
                verdict.expect(after <= limit * max(before, NOISE_BYTES),
                               f"{step}: the bytes {what} grow faster than the data, "
                               f"from {before / MB:.0f} to {after / MB:.0f} MB")
