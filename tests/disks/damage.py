"""The files of a data directory, and the faults that the cases put into them."""
import hashlib
import os

BLOCK_BYTES = 4096
FILES = {"manifest": "MANIFEST-*", "wal": "*.log", "table": "*.sst", "current": "CURRENT", "format": "format",
         "synced": "synced"}
# These hold no data. The file "closed" exists only after a clean stop.
HARMLESS_FILES = ("OPTIONS-*", "IDENTITY", "LOCK", "reserve*", "closed")


def overwrite(path, offset, count, change):
    with path.open("r+b") as file:
        start = file.seek(max(offset, 0))
        old = file.read(count)
        file.seek(start)
        file.write(bytes(map(change, old)))


def flip(path, offset):
    overwrite(path, offset, 1, lambda byte: byte ^ 1)


FAULTS = {
    "flip": lambda path, size: flip(path, size // 2),
    "half": lambda path, size: os.truncate(path, size // 2),
    "zero": lambda path, size: overwrite(path, size // 2 // BLOCK_BYTES * BLOCK_BYTES, BLOCK_BYTES, lambda _: 0),
    "remove": lambda path, _: path.unlink(),
    "flip-end": lambda path, size: flip(path, size - 20),
    "cut-end": lambda path, size: os.truncate(path, max(size - 100, 0)),
    "flip-start": lambda path, _: flip(path, 10),
    # Only the node's own record, with the map, has addresses.
    "flip-map": lambda path, _: flip(path, path.read_bytes().rindex(b"127.0.0")),
}


def faults_of(file):
    return list(FAULTS)[:{"manifest": 7, "wal": 8, "table": 8}.get(file, 4)]


def inject(path, fault):
    FAULTS[fault](path, path.stat().st_size)


def find(node, file):
    """The largest file of this kind. A node that is killed early may leave a second MANIFEST, which is not in use."""
    if file == "manifest":
        return node.data_directory / (node.data_directory / "CURRENT").read_text().strip()
    return max(node.data_directory.glob(FILES[file]), key=os.path.getsize)


def damage(node, file, fault):
    """Returns a function that restores the file."""
    path = find(node, file)
    content = path.read_bytes()
    inject(path, fault)
    return lambda: path.write_bytes(content)


def digests(directory):
    return {path.name: hashlib.sha256(path.read_bytes()).digest()
            for pattern in FILES.values() for path in directory.glob(pattern)}
