"""Starts the three nodes of a recorded release, and compares what a node serves with the recorded entries."""
import json
import time
import urllib.parse

from harness import HOST, free_port, require, wait_for
from harness.nodes import join_option

NAMES = ("a", "b", "c")
# A node stores the cluster time with an error of up to one second, and a busy machine delays the answer.
END_TOLERANCE_SECONDS = 10


def start_durable_cluster(servers, *options, host=HOST):
    """The data directories are in `servers.directory`. Each start has new ports."""
    ports = {name: free_port() for name in NAMES}
    nodes = [servers.launch_node(name, port, join_option(ports.values(), host), *options, host=host, on_disk=True)
             for name, port in ports.items()]
    servers.wait_until_safe(nodes)
    return nodes


def request(node, method, key, body=None, query=""):
    """`key` is percent-encoded. Repeats a request that was not carried out."""
    return wait_for(f"{node} answers {method} {key}",
                    lambda: (answer := node.request(method, f"/kv/{key}{query}", body)).status != 503 and answer)


def call_in_database(node, database, command):
    """Returns the bytes of the reply as a text. Repeats a command that was not applied."""
    def call():
        with node.redis() as connection:
            require(connection.call("SELECT", database) == "OK", f"SELECT {database} failed")
            reply = connection.raw(*command).decode()
        return not reply.startswith("-TRYAGAIN") and reply

    reply = wait_for(f"{node.name} answers {command}", call)
    require(not reply.startswith("-"), f"{command} got {reply}")
    return reply


def read_entries(release):
    """Keys and values are percent-encoded. `end` is in seconds since 1970. A deleted entry has only its key.

    `same_value` names keys that have always been written together.
    """
    return [json.loads(line) for line in (release / "entries.jsonl").read_text(encoding="ascii").splitlines()]


def have_same_value(node, keys):
    responses = [request(node, "GET", key) for key in keys]
    return {(response.status, response.body) for response in responses} == {(200, responses[0].body)}


def is_served(node, entry, compares_version):
    if keys := entry.get("same_value"):
        return have_same_value(node, keys)
    response = request(node, "GET", entry["key"])
    left = entry["end"] - time.time() if "end" in entry else None
    if "value" not in entry or (left is not None and left <= 0):
        return response.status == 404
    if element := entry.get("element"):
        found = request(node, "GET", entry["key"], query=element["query"])
        if (found.status, found.body) != (200, urllib.parse.unquote_to_bytes(element["value"])):
            return False
    if (redis := entry.get("redis")) and call_in_database(node, redis["database"], redis["command"]) != redis["reply"]:
        return False
    ttl = response.fields.get("Dht-Ttl")
    if left is None:
        has_same_end = ttl is None
    else:
        has_same_end = ttl is not None and abs(float(ttl) - left) < END_TOLERANCE_SECONDS
    return (response.status == 200 and response.body == urllib.parse.unquote_to_bytes(entry["value"])
            and has_same_end and (response.version == entry["version"] or not compares_version))


def check_entries(servers, node, entries, compares_version=True):
    for entry in entries:
        what = f"{node.name} serves {entry}"
        if "end" in entry:
            # After a restart an entry outlives its end by the grace.
            servers.wait_for(what, lambda: is_served(node, entry, compares_version))
        else:
            require(is_served(node, entry, compares_version), what)
