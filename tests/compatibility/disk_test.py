"""This version opens the data directories of a release, serves their entries, and goes on writing.

    disk_test.py RELEASE_FOLDER DHTD PROTOCOL
"""
import pathlib
import shutil
import sys

from harness import require
from harness.nodes import Servers
from recorded_cluster import check_entries, read_entries, request, start_durable_cluster


def main(release, dhtd, protocol):
    entries = read_entries(release)
    with Servers(dhtd) as servers:
        shutil.unpack_archive(release / "disk.tar.xz", servers.directory)
        a, b, c = start_durable_cluster(servers)
        require(a.status()["protocol"] == protocol, f"the cluster has not kept protocol {protocol}")
        check_entries(servers, a, entries)
        # Now the backups answer. Node a has missed the last writes of the recording, and must have caught up.
        b.stop()
        check_entries(servers, c, entries)
        for entry in entries:
            response = request(a, "PUT", entry["key"], b"new")
            require((response.version or 0) > entry.get("version", 0), f"a write to {entry} got {response}")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]))
