"""Helpers of the security tests. They build on tests/harness."""
import os
import pathlib

ROOT = pathlib.Path(__file__).resolve().parents[3]
DHTD = pathlib.Path(os.environ.get("DHTD", ROOT / "build/release/apps/dhtd/dhtd")).resolve()
KIB = 1024
MIB = 1024 * KIB
