"""This version opens the data directories of a release, serves their entries, and goes on writing.

The entries also survive a raise of the protocol version, and a restart with the newest disk format.
It also opens them after a power cut, and refuses them if the MANIFEST has lost its end.

    disk_test.py RELEASE_FOLDER DHTD RECORDED_PROTOCOL COPIES
"""
import pathlib
import shutil
import subprocess
import sys

from harness import HOST, PATIENCE, free_port, require
from harness.nodes import Servers
from recorded_cluster import check_entries, read_entries, request, start_durable_cluster

# A leader raises a lower version to the first of these by itself.
TRANSACTIONS_PROTOCOL, NEWEST_PROTOCOL = 6, 7
DISK_FORMATS = {TRANSACTIONS_PROTOCOL: 7, NEWEST_PROTOCOL: 8}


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


def check_versions(servers, nodes, protocol, copies):
    for node in nodes:
        servers.wait_for(f"{node} has protocol {protocol}", lambda: node.status().get("protocol") == protocol)
        written = (node.data_directory / "format").read_text().splitlines()[0]
        require(written == f"dht-rocksdb {DISK_FORMATS[protocol]}", f"{node} has the format '{written}'")
        require(node.status()["replicas"] == copies, "the cluster has not kept its number of copies")
        require(not node.status()["min_copies_automatic"], "the cluster has not kept its fixed minimum")


def raise_protocol(servers, node):
    def ask():
        answer = node.request("POST", "/dht/raise-protocol")
        require(answer.status in (200, 503), f"raise-protocol got {answer}")
        return answer.status == 200

    servers.wait_for("the protocol version is raised", ask)


def main(release, dhtd, protocol, copies):
    entries = read_entries(release)
    with Servers(dhtd) as servers:
        shutil.unpack_archive(release / "disk.tar.xz", servers.directory)
        check_power_cut(servers)
        check_lost_manifest_end(servers)
        a, b, c = nodes = start_durable_cluster(servers)
        check_versions(servers, nodes, max(protocol, TRANSACTIONS_PROTOCOL), copies)
        check_entries(servers, a, entries)
        # Now the backups answer. Node a has missed the last writes of the recording, and must have caught up.
        b.stop()
        check_entries(servers, c, entries)
        written = request(a, "PUT", "before-the-raise", b"new")
        require(written.status == 201, f"a write got {written}")
        entries.append({"key": "before-the-raise", "value": "new", "version": written.version})

        b.start()
        servers.wait_until_safe(nodes)
        raise_protocol(servers, a)
        check_versions(servers, nodes, NEWEST_PROTOCOL, copies)
        for node in nodes:
            node.kill()
        for node in nodes:
            node.start()
        servers.wait_until_safe(nodes)
        check_versions(servers, nodes, NEWEST_PROTOCOL, copies)
        check_entries(servers, b, entries)
        for entry in entries:
            response = request(a, "PUT", entry["key"], b"new")
            require((response.version or 0) > entry.get("version", 0), f"a write to {entry} got {response}")


if __name__ == "__main__":
    main(pathlib.Path(sys.argv[1]), sys.argv[2], int(sys.argv[3]), int(sys.argv[4]))
