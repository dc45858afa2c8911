#!/usr/bin/env python3
"""Checks that each part of the source includes only the parts that it may, and uses no internals of a dependency.

Usage: check_includes.py SOURCE_ROOT

The table ALLOWED says what each part may include. Contracts are the public headers.
"""
import pathlib
import re
import sys

PARTS_IN_QUOTES = ("base", "model", "table", "codec", "map", "wire", "agreement", "lease", "plan", "leader",
                   "membership", "replica", "storage", "pubsub", "request", "net", "node", "client", "client_server",
                   "coordination")
SERVER_PARTS = ("admin", "access", "activity", "metrics", "listener", "pipeline", "http", "routes", "redis", "lua",
                "native", "doctor", "config", "lifecycle")

# The folders of each part. A file belongs to the first part whose folder it is in.
PLACES = {
    "testing": ["libdht/testing"],
    "rocksdb": ["libdht/rocksdb"],
    "gnutls": ["libdht/gnutls"],
    "contracts": ["libdht/include/dht"],
    **{
        part: [f"libdht/src/{part}"]
        for part in PARTS_IN_QUOTES
    },
    "server": ["libdht/server/include"],
    **{
        part: [f"libdht/server/src/{part}"]
        for part in SERVER_PARTS
    },
    "tool": ["apps/dht"],
    "apps": ["apps"],
    "examples": ["examples"],
}

# What each part may include besides itself. `contracts` are the public headers without dht/asio.h and dht/node.h:
# see allowed_for() for these two.
ALLOWED = {
    "contracts": set(),
    "base": {"contracts"},
    "model": {"base", "contracts"},
    "table": {"base", "contracts", "model"},
    "codec": {"base", "contracts"},
    "map": {"base", "model", "contracts", "codec"},
    "wire": {"base", "contracts", "codec", "map"},
    "agreement": {"base", "contracts", "wire"},
    "lease": {"base", "contracts", "wire", "agreement"},
    "plan": {"base", "contracts"},
    "leader": {"base", "model", "contracts", "map", "wire", "lease", "plan"},
    "membership": {"base", "contracts", "codec", "map", "wire", "agreement", "lease", "leader"},
    "replica": {"base", "model", "contracts", "codec", "wire", "request"},
    "storage": {"base", "model", "contracts"},
    "pubsub": {"base", "table", "contracts", "codec", "map", "wire"},
    "request": {"base", "model", "contracts", "wire"},
    "net": {"base", "contracts", "codec", "wire", "asio"},
    "node": {"base", "model", "table", "contracts", "map", "wire", "membership", "replica", "storage", "pubsub",
             "request", "net", "lease", "asio", "facade"},
    "client": {"base", "model", "table", "contracts", "wire", "pubsub", "request", "net", "asio"},
    "client_server": {"contracts", "wire", "pubsub", "request"},
    "coordination": {"base", "model", "table", "wire", "contracts", "net", "pubsub"},
    "rocksdb": {"base", "model", "contracts", "storage"},
    "gnutls": {"contracts"},
    # The simulator reads what nodes have stored, and counts majorities, to know which faults the cluster must survive.
    # Its disk runs the group commit of `storage`.
    "testing": {"base", "model", "contracts", "facade", "map", "wire", "agreement", "membership", "storage", "pubsub",
                "client_server", "coordination"},
    "server": {"contracts", "facade"},
    "admin": {"base", "contracts", "facade"},
    "access": {"base", "contracts", "coordination", "pubsub", "gnutls", "server"},
    "activity": {"base", "contracts", "codec", "access"},
    "doctor": {"base", "contracts", "codec", "facade", "admin"},
    "metrics": {"base", "contracts", "facade", "admin", "access", "activity", "doctor"},
    "listener": {"base", "contracts", "asio", "net", "access", "activity", "metrics"},
    "pipeline": {"model", "table", "contracts", "admin"},
    "http": {"base", "contracts", "admin", "access", "listener", "pipeline"},
    "routes": {"base", "model", "contracts", "facade", "wire", "coordination", "server", "admin", "access", "activity",
               "metrics", "listener", "http", "doctor"},
    "redis": {"base", "model", "table", "contracts", "codec", "facade", "wire", "request", "pubsub", "coordination",
              "admin", "access", "metrics", "listener", "pipeline"},
    "lua": {"base", "contracts", "redis"},
    "native": {"base", "contracts", "facade", "wire", "client_server", "admin", "metrics", "listener"},
    "config": {"base", "contracts", "facade", "server", "node", "access", "http", "lua", "doctor", "gnutls"},
    "lifecycle": {"base", "table", "contracts", "asio", "facade", "rocksdb", "server", "pubsub", "net", "node",
                  *SERVER_PARTS},
    # The import writes hashes in their stored form.
    "tool": {"base", "model", "contracts"},
    "apps": {"contracts", "asio", "rocksdb", "server"},
    "examples": {"contracts", "asio", "facade", "rocksdb", "gnutls", "server", "testing"},
}

# Public headers that are not contracts. allowed_for() says what they may include.
ASIO_HEADERS = tuple(f"libdht/include/dht/{name}.h"
                     for name in ("asio", "async", "async_collections", "async_queue", "detail/posted_handler",
                                  "detail/token_operation"))
FACADE_HEADERS = ("libdht/include/dht/node.h", "libdht/include/dht/cluster_membership.h",
                  "libdht/include/dht/detail/node_hooks.h")

# The layers of a part above its shared files, lowest first. A file may include its own layer and lower ones. A layer is
# a subfolder, or the names of some files that are directly in the part's folder. The other files there are shared.
LAYERS = {
    "leader": ("room", "health", "requests", "moves", "integrity",
               ("leader", "leader_heartbeats", "leader_voters", "member_addresses")),
    "membership": ("store", "context", "data_plane", "member", "probes", "drivers", "join", "bootstrap", "recovery",
                   ("cluster_membership", "cluster_membership_impl", "membership_calls", "membership_requests"),
                   "static"),
    "rocksdb": ("files", ("database", "open_batch"), "upkeep", "partition", ("rocksdb_storage",)),
    "routes": ("entries", "cluster", ("http_router",)),
}

# The subfolders that a subfolder may include besides itself. "" stands for the files directly in the part's folder.
SUBFOLDERS = {
    "base": {"": set(), "accounting": {""}},
    "membership": {"static": {"store", "data_plane"}},
    "node": {
        "session/table": {"join"},
        "session/operations": {"session/table"},
        "session/routing": {"", "runtime", "session/table", "session/operations", "session/reads"},
        "session/reads": {"session/table"},
        "session/replication": {"join", "runtime", "session/table"},
        "session/transactions": {"session/table", "session/routing"},
        "session/sweeps": {"runtime", "session/table"},
    },
    "routes": {"cluster": {""}},
    "redis": {"protocol": set(), "topology": {"protocol"}, "transactions": {"", "protocol", "scripts"}},
}

INCLUDE = re.compile(r'^\s*#\s*include\s*([<"])([^>"]+)[>"]', re.MULTILINE)
# spdlog is not listed, because its documented interface for sinks has types in `spdlog::details`.
INTERNALS = re.compile(r"\b(?:asio|CLI|fmt|nlohmann|simdjson)(?:(?:::|/)\w+)*?(?:::|/)(?:detail|impl|internal)\b")


def part_of(path):
    for part, places in PLACES.items():
        if any(path.startswith(place + "/") for place in places):
            return part
    return None


def target_of(bracket, name):
    """The part that an included file belongs to; None for foreign headers and for files of the same folder."""
    if bracket == '"' and not name.startswith("dht/"):
        first = name.split("/")[0] if "/" in name else None
        return first if first in PARTS_IN_QUOTES + SERVER_PARTS else None
    if name == "asio.hpp" or name.startswith("asio/") or f"libdht/include/{name}" in ASIO_HEADERS:
        return "asio"
    if f"libdht/include/{name}" in FACADE_HEADERS:
        return "facade"
    if name in ("dht/server.h", "dht/server_options.h", "dht/http_route.h"):
        return "server"
    if name.startswith("dht/testing/"):
        return "testing"
    if name == "dht/rocksdb.h":
        return "rocksdb"
    if name == "dht/gnutls.h":
        return "gnutls"
    return "contracts" if name.startswith("dht/") else None


def allowed_for(path, part):
    if path in ASIO_HEADERS:
        return {"contracts", "asio", "facade"}
    if path in FACADE_HEADERS:
        return {"contracts", "facade"}
    return ALLOWED[part] | {part}


def layer_of(part, name):
    """The number of a file's layer, or None if its subfolder is unknown. The shared files have zero."""
    inside = re.sub(rf"^(.*/)?{part}/(src/)?", "", name)
    folder, stem = inside.rpartition("/")[0], pathlib.PurePath(inside).stem
    for number, layer in enumerate(LAYERS[part], 1):
        if folder == layer or (not folder and isinstance(layer, tuple) and stem in layer):
            return number
    return None if folder else 0


def layer_violations(part, path, name):
    own, other = layer_of(part, path), layer_of(part, name)
    if own is None or other is None:
        yield f"{path} includes {name}: name the new folder in LAYERS"
    elif other > own:
        yield f"{path} includes {name}: in {part}, a file must not know a higher layer"


def replica_layer(name):
    """`Replica` joins the two roles, which share the other files of its folder and do not know each other."""
    inside = name.split("replica/", 1)[1]
    return inside.split("/")[0] if "/" in inside else "top" if inside.startswith("replica.") else "shared"


def subfolder_violations(part, path, name):
    own, other = (file.split(part + "/", 1)[1].rpartition("/")[0] for file in (path, name))
    if own != other and other not in SUBFOLDERS[part].get(own, {other}):
        yield f"{path} includes {name}: {part}/{own} must not know {part}/{other}"


def violations(root):
    for folder in ("libdht", "apps", "examples"):
        for file in sorted((root / folder).rglob("*")):
            if file.suffix not in (".h", ".cc"):
                continue
            path = file.relative_to(root).as_posix()
            part = part_of(path)
            if part is None:
                yield f"{path} is in no known part; name its place in {pathlib.Path(__file__).name}"
                continue
            text = file.read_text(encoding="utf-8")
            for name in INTERNALS.findall(text):
                yield f"{path} uses {name}: use only the public interface of a dependency"
            for bracket, name in INCLUDE.findall(text):
                target = target_of(bracket, name)
                if target is not None and target not in allowed_for(path, part):
                    yield f"{path} includes {name}: {part} must not know {target}"
                if part == target == "replica" and replica_layer(path) != "top" \
                        and replica_layer(name) not in ("shared", replica_layer(path)):
                    yield f"{path} includes {name}: in replica, only replica.h may join the roles"
                if part == target and part in SUBFOLDERS:
                    yield from subfolder_violations(part, path, name)
                # The files of rocksdb name each other without the name of their part.
                if part in LAYERS and bracket == '"' and target in (part, None):
                    yield from layer_violations(part, path, name)


def main():
    found = list(violations(pathlib.Path(sys.argv[1])))
    for sentence in found:
        print(sentence)
    sys.exit(1 if found else 0)


main()
