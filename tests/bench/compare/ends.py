"""Part of the comparison: many entries are loaded, are listed, and end."""
import json
import time

import load
from mixed import SHARE_OF_PUTS, percentile
from moves import half_of_most
from servers import Failed, http

# The probes have one hash tag, so listing them reads only one partition. A listing ends no entry; a GET would.
PROBES = 100
POLL_SECONDS = 0.05
LINES_PER_BATCH = 1000
# A million lines with such a value fit into the default of --max-batch-bytes.
VALUE = "v" * 64


def part_ends(bench):
    """One node without copies: /batch loads entries, and GET /kv lists them. Then all these entries end within ten
    seconds, while clients read and write other entries at half of the maximum rate."""
    with bench.programs.nodes(1) as node:
        keys = [key_of(number, bench.keys) for number in range(bench.keys)]
        loading_seconds = load_and_list(bench, node, keys)
        load.fill(node.port, 0, bench.grown_keys)
        steady = half_of_most(bench, node, keys=bench.grown_keys, puts=SHARE_OF_PUTS)
        seconds = steady["seconds"] = bench.ending_seconds
        with bench.mixed.beside(node, **steady) as times:
            until = time.monotonic() + seconds
            while time.monotonic() < until:
                poll(node)  # Polling delays requests, so both runs have it.
        usual = times.all()

        first = time.monotonic() + 2 * loading_seconds + seconds / 2
        deadlines = set_deadlines(node, keys, first, seconds)
        time.sleep(max(0, first - time.monotonic()))
        with bench.mixed.beside(node, **{**steady, "seconds": seconds + 1}) as times:
            lateness, all_gone = watch_ends(node, deadlines, bench.grown_keys)
        meanwhile = times.between(first, first + seconds)
    bench.figure(f"latest of {PROBES} probes, after its deadline", lateness, "s")
    bench.figure("all gone, after the last deadline", all_gone - first - seconds, "s")
    bench.tail(f"90/10 at {steady['rate']}/s, without ends", usual)
    bench.tail(f"90/10 while {bench.keys} entries end", meanwhile)
    bench.ratio("p99 with ends", "without", percentile(meanwhile, 99) / percentile(usual, 99))


def key_of(number, count):
    return f"end:{number:012}" if number % (count // PROBES) else f"{{probe}}{number:09}"


def load_and_list(bench, node, keys):
    """Returns the seconds that the loading took."""
    body = "".join(f'{{"op":"put","key":"{key}","value":"{VALUE}"}}\n' for key in keys).encode()
    loading_seconds = timed_request(node, "POST", "/batch", len(keys), body)
    bench.figure(f"/batch of {len(keys)} entries", loading_seconds, "s")
    node.forget_peak()
    before = node.resident_bytes()
    bench.figure(f"listing of {len(keys)} keys", timed_request(node, "GET", "/kv", len(keys)), "s")
    bench.figure("  more memory meanwhile", (node.peak_bytes() - before) / 2**20, "MiB")
    return loading_seconds


def timed_request(node, method, path, entries, body=b""):
    """Seconds for a request whose answer must have the versions of so many entries."""
    begun = time.monotonic()
    answer = http(node.port, method, path, body)
    seconds = time.monotonic() - begun
    if answer.count(b'"version"') != entries:
        raise Failed(f"the answer to {method} {path} does not have {entries} entries; it ends with {answer[-200:]}")
    return seconds


def set_deadlines(node, keys, first, seconds):
    """Spreads the deadlines evenly over `seconds` from the moment `first`. Returns the deadlines of the probes.
    A ttl counts from the write, so a true deadline is later by at most the time of one small batch."""
    step = seconds / len(keys)
    for start in range(0, len(keys), LINES_PER_BATCH):
        ahead = first - time.monotonic()
        if ahead < 0.001:
            raise Failed("the first deadline came before all deadlines were set; try again on a quiet machine")
        lines = [f'{{"op":"put","key":"{key}","value":"{VALUE}","ttl":{ahead + number * step:.3f}}}\n'
                 for number, key in enumerate(keys[start:start + LINES_PER_BATCH], start)]
        timed_request(node, "POST", "/batch", len(lines), "".join(lines).encode())
    return {keys[number]: first + number * step for number in range(0, len(keys), len(keys) // PROBES)}


def watch_ends(node, deadlines, lasting_entries):
    """Returns the greatest lateness of a probe, and the moment when /dht/status counts only the lasting entries."""
    give_up = max(deadlines.values()) + 60
    lateness = {}
    while time.monotonic() < give_up:
        probes, entries = poll(node)
        now = time.monotonic()
        for key in deadlines.keys() - probes:
            lateness.setdefault(key, now - deadlines[key])
        if not probes and entries == lasting_entries:
            return max(lateness.values()), now
    raise Failed("entries still exist 60 s after the last deadline")


def poll(node):
    """Pauses, then returns the keys of the probes that exist and the number of all entries."""
    time.sleep(POLL_SECONDS)
    lines = http(node.port, "GET", "/kv?prefix=%7Bprobe%7D").splitlines()[:-1]
    status = json.loads(http(node.port, "GET", "/dht/status"))
    return {json.loads(line)["key"] for line in lines}, status["members"][0]["entries"]
