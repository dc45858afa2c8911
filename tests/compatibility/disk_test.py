"""This version opens the data directories of a release, serves their entries, and goes on writing.

It also opens them after a power cut, and refuses them if the MANIFEST has lost its end.

    disk_test.py RELEASE_FOLDER DHTD PROTOCOL
"""
import pathlib
import shutil
import subprocess
import sys

from harness import HOST, PATIENCE, free_port, require
from harness.nodes import Servers
from recorded_cluster import check_entries, read_entries, request, start_durable_cluster


def copy_without_sync_file(servers, name):
    """Node b has crashed in the recording. A power cut may also take the file `synced`."""
    return shutil.copytree(servers.directory / "b", servers.directory / name, ignore=shutil.ignore_patterns("synced"))


def check_power_cut(servers):
    log = max(copy_without_sync_file(servers, "power-cut").glob("*.log"))
    written = log.read_bytes()
    log.write_bytes(written[:len(written) // 2] + bytes(512) + written[len(written) // 2 + 512:][:100])
    node = servers.launch_node("power-cut", free_port(), on_disk=True)
    servers.wait_for("the node answers after a power cut", lambda: node.request("GET", "/healthz", excused=OSError).status)
    node.kill()


def check_lost_manifest_end(servers):
    directory = copy_without_sync_file(servers, "lost-end")
    manifest = max(directory.glob("MANIFEST-*"))
    manifest.write_bytes(manifest.read_bytes()[:-40])  # within the record of the table file
    before = {file: file.read_bytes() for file in directory.iterdir()}
    ended = subprocess.run([servers.dhtd, f"--data-dir={directory}", f"--host={HOST}", f"--port={free_port()}"],
                           capture_output=True, text=True, timeout=PATIENCE, check=False)
    require(ended.returncode == 1 and "the MANIFEST is incomplete" in ended.stderr, f"the node ended with {ended}")
    require({file: file.read_bytes() for file in directory.iterdir()} == before, "the refused directory has changed")


def main(release, dhtd, protocol):
    entries = read_entries(release)
    with Servers(dhtd) as servers:
        shutil.unpack_archive(release / "disk.tar.xz", servers.directory)
        check_power_cut(servers)
        check_lost_manifest_end(servers)
        a, b, c = start_durable_cluster(servers)
        require(a.status()["protocol"] == protocol, f"the cluster has not kept protocol {protocol}")
        # Protocol 4 was reached by a change to three copies.
        require(a.status()["replicas"] == (3 if protocol == 4 else 2), "the cluster has not kept its number of copies")
        check_entries(servers, a, entries)
        # Now the backups answer. Node a has missed the last writes of the recording, and must have caught up.
        b.stop()
        check_entries(servers, c, entries)
        for entry in entries:
            response = request(a, "PUT", entry["key"], b"new")
            require((response.version or 0) > entry.get("version", 0), f"a write to {entry} got {response}")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]))
