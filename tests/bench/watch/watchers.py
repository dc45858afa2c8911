"""The CPU time that watchers cost a cluster of three nodes in memory: during writes, and at rest."""
import time
from contextlib import closing

from clients import RedisWriter, Watcher, reading
from harness import require, wait_for
from harness.nodes import Node, Servers
from setting import Setting, Table, cpu_seconds

# Slow enough for 1,000 watchers. A node that falls behind gets several changes with one poll, which costs less.
WRITES_PER_SECOND = 50
PRESENT_ENTRIES = 100
# A waiting poll is renewed after this time, so a measurement at rest lasts a multiple of it.
POLL_SECONDS = 5


def measure_watchers(setting: Setting, table: Table, count: int, writes: int) -> None:
    with Servers(setting.dhtd) as servers:
        watched, *others = servers.start_cluster(3)
        with closing(RedisWriter(others[0].port, PRESENT_ENTRIES, 1)) as writer:
            for _ in range(PRESENT_ENTRIES):
                writer.write()
            began, others_at_start = time.monotonic(), cpu_seconds(others)
            clients = [Watcher(watched.port) for _ in range(count)]
            with reading(clients):
                wait_for("the watchers are synced", lambda: all(each.is_synced or each.error for each in clients))
                sync_seconds = time.monotonic() - began
                others_before, watched_before = cpu_seconds(others), cpu_seconds([watched])
                writer.write_paced(writes, WRITES_PER_SECOND)
                wait_for("all events arrive", lambda: all(each.is_done(writer.written) for each in clients))
                spent = cpu_seconds(others) - others_before, cpu_seconds([watched]) - watched_before
    for each in clients:
        require(each.puts == writer.written and not each.resets and not each.error,
                f"a watcher got {each.puts} of {writer.written} puts, and {each.resets} resets. {each.error}")
    sync = (f"{sync_seconds:.2f}", f"{(others_before - others_at_start) * 1000:.0f}") if count else ("-", "-")
    table.row(f"watchers: {count}", *(f"{seconds * 1000:.0f}" for seconds in spent), *sync)


def watchers(setting: Setting) -> None:
    writes = WRITES_PER_SECOND * (1 if setting.is_quick else 2 * POLL_SECONDS)
    table = Table(f"CPU ms during {writes} writes, and during the sync of {PRESENT_ENTRIES} entries before them",
                  "other nodes", "watchers' node", "sync: seconds", "sync: other nodes")
    for count in (0, 1, 1000):
        measure_watchers(setting, table, count, writes)


def percent_of_core(nodes: list[Node], seconds: float) -> float:
    time.sleep(1)  # lets the work of the start end
    before = cpu_seconds(nodes)
    time.sleep(seconds)
    return (cpu_seconds(nodes) - before) / seconds * 100


def rest(setting: Setting) -> None:
    seconds = POLL_SECONDS * (1 if setting.is_quick else 3)
    table = Table(f"CPU time of three nodes together, at rest for {seconds} s", "% of a core")
    with Servers(setting.dhtd) as servers:
        nodes = servers.start_cluster(3)
        without = percent_of_core(nodes, seconds)
        table.row("no watch", f"{without:.2f}")
        watcher = Watcher(nodes[0].port)
        watcher.read_until_synced()
        with reading([watcher]):
            with_watch = percent_of_core(nodes, seconds)
        require(not watcher.error and not watcher.resets, f"the watch at rest was reset or ended. {watcher.error}")
        table.row("one watch", f"{with_watch:.2f}")
        table.row("difference", f"{with_watch - without:+.2f}")


def measure_prefixes(setting: Setting, table: Table, count: int) -> None:
    writes = 20_000 if setting.is_quick else 300_000
    with Servers(setting.dhtd) as servers:
        nodes = servers.start_cluster(3)
        began = time.monotonic()
        # The written keys lie between these prefixes, which is the worst case for the search.
        clients = [Watcher(nodes[0].port, f"watched/{number * 20:06}/") for number in range(count)]
        with reading(clients), closing(RedisWriter(nodes[1].redis_port, 20_000, 500)) as writer:
            wait_for("the watchers are synced", lambda: all(each.is_synced or each.error for each in clients), 120)
            sync_seconds = time.monotonic() - began
            at_rest = percent_of_core(nodes, POLL_SECONDS * (1 if setting.is_quick else 3))
            before = cpu_seconds(nodes)
            while writer.written < writes:
                writer.write()
            write_us = (cpu_seconds(nodes) - before) / writes * 1e6
            for each in clients:
                require(not each.error and not each.resets and not each.puts, f"a watcher has failed. {each.error}")
        table.row(f"prefixes: {count}", f"{sync_seconds:.2f}", f"{at_rest:.2f}", f"{write_us:.1f}",
                  f"{nodes[0].resident_bytes() / 2**20:.0f}")


def prefixes(setting: Setting) -> None:
    table = Table("Quiet prefixes on one of three nodes", "start: seconds", "at rest: % of a core", "us of a write",
                  "MiB of the node")
    for count in (1, 100 if setting.is_quick else 1000):
        measure_prefixes(setting, table, count)
