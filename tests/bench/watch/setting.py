"""What all parts share: the programs, the CPU time, and the tables."""
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from harness.nodes import Node


@dataclass(frozen=True)
class Setting:
    dhtd: Path
    dht: Path
    baseline: Path | None
    is_quick: bool


def cpu_seconds(nodes: Sequence[Node]) -> float:
    return float(sum(node.cpu_seconds() for node in nodes))


class Table:
    """Prints each row at once. The first column has the labels."""

    def __init__(self, title: str, *headings: str) -> None:
        self._widths = [max(len(heading), 7) + 2 for heading in headings]
        print(f"\n{title}")
        self.row("", *headings)

    def row(self, label: str, *cells: object) -> None:
        print(f"{label:30}", *(f"{cell!s:>{width}}" for cell, width in zip(cells, self._widths, strict=True)),
              sep="", flush=True)
