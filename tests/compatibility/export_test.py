"""This version imports the export of a release.

    export_test.py RELEASE_FOLDER DHTD DHT
"""
import pathlib
import subprocess
import sys

from recorded_cluster import PATIENCE, Servers, check_entries, read_entries


def main(release, dhtd, dht):
    with Servers(dhtd) as servers:
        node = servers.start_node("--partitions=16")
        subprocess.run([dht, "import", release / "export.jsonl", "--server", f"{node.host}:{node.port}"],
                       check=True, timeout=PATIENCE)
        # Imported entries get new versions.
        check_entries(servers, node, read_entries(release), compares_version=False)


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), *sys.argv[2:])
