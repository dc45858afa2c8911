"""This version imports the export of a release.

    export_test.py RELEASE_FOLDER DHTD DHT
"""
import json
import pathlib
import subprocess
import sys
import time

from harness import PATIENCE
from harness.nodes import Servers
from recorded_cluster import check_entries, read_entries


def expected_entries(release):
    """An import never adds to the time that was left. So the ends move if this clock is before the export's time."""
    header = json.loads((release / "export.jsonl").read_bytes().splitlines()[0])
    shift = min(0, time.time() - header["time_ms"] / 1000)
    return [{**entry, "end": entry["end"] + shift} if "end" in entry else entry for entry in read_entries(release)]


def main(release, dhtd, dht):
    with Servers(dhtd) as servers:
        node = servers.start_node("--partitions=16")
        subprocess.run([dht, "import", release / "export.jsonl", "--server", f"{node.host}:{node.port}"],
                       check=True, timeout=PATIENCE)
        # Imported entries get new versions.
        check_entries(servers, node, expected_entries(release), compares_version=False)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), *sys.argv[2:])
