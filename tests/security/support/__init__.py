"""Helpers of the security tests. They build on nodes.py and resp.py of tests/redis."""
import os
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[3]
DHTD = pathlib.Path(os.environ.get("DHTD", ROOT / "build/release/apps/dhtd/dhtd")).resolve()
KIB = 1024
MIB = 1024 * KIB

sys.path.append(str(ROOT / "tests/redis"))
