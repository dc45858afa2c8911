"""Checks that the lines of each planted bug are still in its source file.

Usage: check_bugs.py SOURCE_ROOT
"""
import sys
from pathlib import Path

from bug import Bug


def main() -> int:
    bugs = [Bug(path) for path in sorted(Path(__file__).parent.glob("*.bug"))]
    for bug in bugs:
        bug.planted_in(Path(sys.argv[1], bug.source))
    print(f"{len(bugs)} bugs can be planted")
    return 0 if bugs else 1


if __name__ == "__main__":
    sys.exit(main())
