"""The memory and the descriptors of nodes over time, and whether they are flat."""
import statistics

# The samples are cut into this many windows. The first window is the warm-up. The second is compared with the last.
WINDOWS = 6


class Series:
    """Samples of one figure of one node. The figure is flat if its median grows by at most `tolerance`."""

    def __init__(self, node, unit, measure, tolerance):
        self._node = node
        self._unit = unit
        self._measure = measure
        self._tolerance = tolerance
        self._hours = []
        self._values = []

    def sample(self, seconds):
        self._hours.append(seconds / 3600)
        self._values.append(self._measure(self._node))

    def judge(self):
        """Prints the trend, and returns True if the figure is flat."""
        size = len(self._values) // WINDOWS
        if size == 0:
            raise SystemExit("No verdict: there are too few samples. Give the test more --minutes.")
        early, late = statistics.median(self._values[size:2 * size]), statistics.median(self._values[-size:])
        slope = statistics.linear_regression(self._hours[size:], self._values[size:]).slope
        is_flat = late - early <= self._tolerance
        print(f"{self._node.name}: {early:5.1f} -> {late:5.1f} {self._unit:11} (allowed: +{self._tolerance}), "
              f"slope {slope:+6.1f} an hour: {'flat' if is_flat else 'GROWS'}", flush=True)
        return is_flat


def resident_mebibytes(node):
    return node.resident_bytes() / 2**20


def descriptors(node):
    return len(list(node.open_files()))


def series_of(node):
    return [Series(node, "MiB", resident_mebibytes, 4), Series(node, "descriptors", descriptors, 3)]
