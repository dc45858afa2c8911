"""Compares counts with the recorded ones."""
from collections.abc import Collection, Mapping

TOLERANCE = 0.03
# For requests that visit each partition. Their counts depend on the state of the heap and of the timers at the start.
WIDE_TOLERANCE = 0.25
Counts = dict[str, float]


def toolchain_differences(recorded: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
    return [f"the {part} is {name}, not {recorded.get(part)}" for part, name in present.items()
            if recorded.get(part) != name]


def rises(before: Mapping[str, Counts], after: Mapping[str, Counts], noisy: Collection[str] = ()) -> list[str]:
    """Names each count that is higher by the tolerance or more, and each row that only one side has."""
    return [f"{row}: not both measured and recorded" for row in sorted(before.keys() ^ after.keys())] + [
        f"{row}: {count} {what} instead of {before[row][what]} ({count / before[row][what] - 1:+.1%})"
        for row in after if row in before for what, count in after[row].items()
        if count >= before[row][what] * (1 + (WIDE_TOLERANCE if row in noisy else TOLERANCE))]
