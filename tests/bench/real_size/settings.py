"""The command line, and the options of the nodes."""
import argparse
import dataclasses
from collections.abc import Sequence
from pathlib import Path

MB = 10**6
DEFAULT_CACHE_BYTES = 256 << 20
DEFAULT_COPIES = 3
SMALL_WRITE_BUFFER_MIB, LARGE_WRITE_BUFFER_MIB = 32, 128
DEFAULT_RETURN_PATIENCE_SECONDS = 20
MISSED_BYTES = 24 * MB

# Each node gets several write buffers of data, so it flushes and compacts.
BRIEF_GIGABYTES = 0.15
BRIEF_MILLIONS = 0.5
BRIEF_RETURN_PATIENCE_SECONDS = 8
# The lease is long, because compilers may run beside the nodes.
BRIEF_OPTIONS = ("--cache=8M", "--lease=4000", f"--return-patience={BRIEF_RETURN_PATIENCE_SECONDS}")


@dataclasses.dataclass(frozen=True)
class Settings:
    dhtd: Path
    dht: Path
    gigabytes: Sequence[float]
    millions: Sequence[float]
    steps: Sequence[str]
    is_brief: bool
    has_large_values: bool
    logs: Path | None
    is_production: bool
    write_buffer_mib: int | None  # None: the default of dhtd
    copies: int

    @property
    def most_resident_bytes(self) -> int:
        added_mib = (self.write_buffer_mib or LARGE_WRITE_BUFFER_MIB) - SMALL_WRITE_BUFFER_MIB
        return 2 * DEFAULT_CACHE_BYTES + 3 * (added_mib << 20)

    @property
    def node_options(self) -> Sequence[str]:
        buffer = (f"--write-buffer={self.write_buffer_mib}M",) if self.write_buffer_mib else ()
        return (f"--replicas={self.copies}", *buffer, *(BRIEF_OPTIONS if self.is_brief else ()))

    @property
    def return_patience(self) -> int:
        return BRIEF_RETURN_PATIENCE_SECONDS if self.is_brief else DEFAULT_RETURN_PATIENCE_SECONDS

    @property
    def missed_bytes(self) -> int:
        """The same for all sizes, so that the table of growth shows what depends on the size."""
        return min(MISSED_BYTES, int(min(self.gigabytes) * 1e9 / 20))


def parse_settings(description: str, steps: Sequence[str]) -> Settings:
    parser = argparse.ArgumentParser(description=description, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dhtd", type=Path)
    parser.add_argument("dht", type=Path)
    parser.add_argument("--gigabytes", type=float, nargs="*", metavar="GB",
                        help=f"sizes of the table, without copies (default: 0.5 5; with --brief: {BRIEF_GIGABYTES})")
    parser.add_argument("--millions", type=float, nargs="*", metavar="N",
                        help=f"numbers of entries of 16 bytes (default: 3 30; with --brief: {BRIEF_MILLIONS})")
    parser.add_argument("--brief", action="store_true", help="a small cache, a long lease, and no verdict on times")
    cluster = parser.add_mutually_exclusive_group()
    cluster.add_argument("--production", action="store_true", help="the cluster of make-cluster")
    cluster.add_argument("--replicas", type=int, choices=(2, 3), default=DEFAULT_COPIES,
                         help="with 2, the others replace the copies of an absent node (default: %(default)s)")
    parser.add_argument("--write-buffer", type=int, metavar="MIB",
                        help=f"of each node (default: that of dhtd; with --brief: {SMALL_WRITE_BUFFER_MIB})")
    parser.add_argument("--small-values", action="store_true", help="only values of 1 kB: five times the entries")
    parser.add_argument("--steps", nargs="*", choices=steps, default=steps, help="steps after the fill (default: all)")
    parser.add_argument("--pace", action="store_true", help="also compare a join without load and a join under load")
    parser.add_argument("--logs", type=Path, metavar="DIR", help="keep the logs of the nodes in this directory")
    options = parser.parse_args()
    usual_gigabytes, usual_millions = ([BRIEF_GIGABYTES], [BRIEF_MILLIONS]) if options.brief else ([0.5, 5], [3, 30])
    gigabytes = sorted(set(usual_gigabytes if options.gigabytes is None else options.gigabytes))
    millions = sorted(set(usual_millions if options.millions is None else options.millions))
    if min(gigabytes + millions, default=0) < 0.01:
        parser.error("--gigabytes and --millions need at least one size, and each must be at least 0.01")
    chosen = [step for step in steps if step in options.steps] + (["pace"] if options.pace else [])
    if options.brief:
        options.write_buffer = options.write_buffer or SMALL_WRITE_BUFFER_MIB
        # --brief does not wait for the compactions after the absence, and they must not count for the join.
        chosen.sort(key=lambda step: step in ("absence", "export", "pace"))
    return Settings(options.dhtd.resolve(), options.dht, gigabytes, millions, chosen, options.brief,
                    not options.small_values, options.logs, options.production, options.write_buffer,
                    options.replicas)
