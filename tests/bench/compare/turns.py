"""The method of all comparisons: the servers run at once and take short turns, so that noise hits all of them alike."""
import math
import statistics
import time
from collections.abc import Callable, Mapping, Sequence
from typing import TypeVar

Result = TypeVar("Result")
FEWEST_TURNS = 3


def alternate(sides: Mapping[str, Callable[[], Result]], turns: int,
              seconds: float = math.inf) -> dict[str, list[Result]]:
    """Calls each side `turns` times, in an order that rotates. Ends early after `seconds`."""
    names = list(sides)
    results: dict[str, list[Result]] = {name: [] for name in names}
    end = time.monotonic() + seconds
    for turn in range(turns):
        if turn >= FEWEST_TURNS and time.monotonic() > end:
            break
        for name in names:
            results[name].append(sides[name]())
        names.append(names.pop(0))
    return results


def figure(value: float) -> str:
    """Three significant digits."""
    value = float(f"{value:.3g}")
    return f"{value:,.{0 if value >= 100 else 1 if value >= 10 else 2 if value >= 0.1 else 3}f}"


def cells(ours: Sequence[float], theirs: Sequence[float]) -> list[str]:
    """The median of each side, and the median of the turns' ratios with its quartiles."""
    ratios = [our / their for our, their in zip(ours, theirs, strict=True)]
    ratio = figure(statistics.median(ratios))
    if len(ratios) > 1:
        low, _, high = statistics.quantiles(ratios, method="inclusive")
        ratio += f" ({figure(low)} to {figure(high)})"
    return [figure(statistics.median(ours)), figure(statistics.median(theirs)), ratio]
