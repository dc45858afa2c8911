"""The generated parts of RESULTS.md: each table below a line `<!-- table NAME -->`, and the chart."""
import html
import math
import re
from collections.abc import Sequence

from turns import cells

CHARTED = {"production": "The production cluster", "memory": "One node in memory",
           "cluster": "Three nodes in memory", "durable": "One node on disk",
           "hashes": "Hashes", "scripts": "Scripts", "pubsub": "Pub/sub"}
TICKS = (0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 20)


class PlainTable:
    """Has columns of text, and then columns of figures."""

    def __init__(self, name: str, texts: Sequence[str], figures: Sequence[str]) -> None:
        self.name = name
        self.text = ""
        self.add_row(*texts, *figures)
        self.text += "|" + "---|" * len(texts) + "---:|" * len(figures) + "\n"

    def add_row(self, *row: object) -> None:
        self.text += f"| {' | '.join(map(str, row))} |\n"


class Table(PlainTable):
    """Compares one figure of dhtd with that of another server."""

    def __init__(self, name: str, unit: str = "CPU time in us") -> None:
        super().__init__(name, (unit, "compared with"), ("dhtd", "other", "ratio (quartiles)", "turns"))

    def add(self, label: str, other: str, ours: Sequence[float], theirs: Sequence[float]) -> None:
        self.add_row(label, other, *cells(ours, theirs), len(ours))


def find_table(page: str, name: str) -> re.Match[str]:
    if found := re.search(rf"<!-- table {name} -->\n\n((?:\|.*\n)+)", page):
        return found
    raise ValueError(f"the page has no table below a line <!-- table {name} -->")


def with_table(page: str, name: str, text: str) -> str:
    begin, end = find_table(page, name).span(1)
    return page[:begin] + text + page[end:]


def x_of(ratio: float) -> int:
    return round(660 + 70 * math.log(min(max(ratio, TICKS[0]), TICKS[-1])))


def text_at(x: int, y: int, text: str, anchor: str, weight: str = "normal") -> str:
    return f'<text x="{x}" y="{y + 4}" text-anchor="{anchor}" font-weight="{weight}">{html.escape(text)}</text>'


def chart(page: str) -> str:
    """Draws the page's own tables, so the two agree even after a run of only some parts."""
    shapes, y = [], 0
    for name, title in CHARTED.items():
        y += 24
        shapes.append(text_at(440, y, title, "end", "bold"))
        for row in find_table(page, name)[1].splitlines()[2:]:
            y += 16
            label, other, _, _, ratio, _ = row.replace("`", "").strip("| ").split(" | ")
            places = [x_of(float(number)) for number in re.findall(r"[\d.]+", ratio.replace(",", ""))]
            color = "#7fa6cf" if places[0] < x_of(1) else "#e0957a"
            shapes += [text_at(440, y, f"{label} / {other}", "end"),
                       f'<path d="M{x_of(1)} {y}H{places[0]}" stroke="{color}" stroke-width="11"/>',
                       f'<path d="M{min(places)} {y}H{max(places)}" stroke="black"/>']
    grid = [f'<path d="M{x_of(tick)} 12V{y + 12}" stroke="#ccc"/>' + text_at(x_of(tick), y + 24, str(tick), "middle")
            for tick in TICKS]
    return "\n".join([
        f'<svg xmlns="http://www.w3.org/2000/svg" width="900" height="{y + 60}" font-family="sans-serif" '
        'font-size="12">', '<rect width="100%" height="100%" fill="white"/>', *grid, *shapes,
        text_at(x_of(1), y + 44, "CPU time of dhtd / other server, with quartiles (below 1: dhtd needs less)",
                "middle"), "</svg>\n"])
