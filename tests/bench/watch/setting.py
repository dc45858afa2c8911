"""What all parts share: the programs, the start of a cluster, the use of CPU and memory, and the tables."""
import re
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from harness.nodes import Node, Servers


@dataclass(frozen=True)
class Setting:
    dhtd: Path
    dht: Path
    baseline: Path | None
    is_quick: bool


def start_durable_cluster(servers: Servers) -> list[Node]:
    nodes: list[Node] = []
    for number in range(3):
        nodes.append(servers.start_node(f"--data-dir={servers.directory}/data-{number}",
                                        join=nodes[0] if nodes else None))
    servers.wait_until_safe(nodes)
    return nodes


def cpu_seconds(nodes: Sequence[Node]) -> float:
    """Reads schedstat, because the clock ticks of /proc/PID/stat are too coarse for a node at rest."""
    return sum(int(thread.read_text().split()[0])
               for node in nodes for thread in Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")) / 1e9


def resident_mib(node: Node) -> float:
    return int(re.findall(r"VmRSS:\s*(\d+)", Path(f"/proc/{node.process.pid}/status").read_text())[0]) / 1024


class Table:
    """Prints each row at once. The first column has the labels."""

    def __init__(self, title: str, *headings: str) -> None:
        self._widths = [max(len(heading), 7) + 2 for heading in headings]
        print(f"\n{title}")
        self.row("", *headings)

    def row(self, label: str, *cells: object) -> None:
        print(f"{label:30}", *(f"{cell!s:>{width}}" for cell, width in zip(cells, self._widths, strict=True)),
              sep="", flush=True)
