"""One watcher under many writes, on nodes in memory: a watcher that reads, and a watcher that never does."""
import statistics
import time
from contextlib import ExitStack, closing

from clients import RedisWriter, Watcher, reading
from harness import require, wait_for
from harness.nodes import Servers
from setting import Setting, Table

KEYS = 50_000
DEPTH = 500
CHANGES_PER_SECOND = 50_000


def measure_rate(setting: Setting, table: Table, label: str, node_count: int) -> None:
    writes = CHANGES_PER_SECOND * (1 if setting.is_quick else 8)
    with Servers(setting.dhtd) as servers:
        nodes = servers.start_cluster(node_count)
        watcher = Watcher(nodes[-1].port)
        watcher.read_until_synced()
        with closing(RedisWriter(nodes[0].port, KEYS, DEPTH)) as writer, reading([watcher]):
            seconds = writer.write_paced(writes, CHANGES_PER_SECOND)
            ended = time.monotonic()
            wait_for("all events arrive", lambda: watcher.is_done(writes))
    lag = "-" if watcher.resets or watcher.error else f"{(watcher.last_put_time - ended) * 1000:.1f}"
    table.row(label, f"{writes / seconds:.0f}", writes, watcher.puts, watcher.resets, lag)
    require(not watcher.error, f"the watch failed: {watcher.error}")
    require(watcher.resets or watcher.puts == writes, "the watcher got more events than there were writes")


def rate(setting: Setting) -> None:
    table = Table(f"One watcher, and writes paced at {CHANGES_PER_SECOND} a second",
                  "writes/s", "writes", "events", "resets", "final lag ms")
    measure_rate(setting, table, "1 node", 1)
    measure_rate(setting, table, "3 nodes", 3)


def unpaced_rate(writer: RedisWriter, writes: int) -> float:
    began = time.monotonic()
    for _ in range(writes // writer.depth):
        writer.write()
    return writes / (time.monotonic() - began)


def outcome(watcher: Watcher, writes: int) -> str:
    wait_for("the watcher gets all events, a reset or an error", lambda: watcher.is_done(writes))
    return watcher.error or ("a reset" if watcher.resets else "all events")


def stalled(setting: Setting) -> None:
    """Three separate nodes take the same writes in alternating runs.

    The first half of the writes fills --watch-history, so the memory must not grow in the second half.
    """
    rounds, writes = (2, KEYS) if setting.is_quick else (12, 2 * KEYS)
    with Servers(setting.dhtd) as servers, ExitStack() as stack:
        nodes = {name: servers.start_node() for name in ("no watcher", "a watcher that never reads", "a reader")}
        writers = {name: stack.enter_context(closing(RedisWriter(node.port, KEYS, DEPTH)))
                   for name, node in nodes.items()}
        idler, reader = (Watcher(node.port) for node in list(nodes.values())[1:])
        idler.read_until_synced()
        reader.read_until_synced()
        stack.enter_context(reading([reader]))
        rates: dict[str, list[float]] = {name: [] for name in nodes}
        memory: dict[str, list[float]] = {name: [] for name in nodes}
        for done in range(1, rounds + 1):
            for name, node in nodes.items():
                rates[name].append(unpaced_rate(writers[name], writes))
                memory[name].append(node.resident_bytes() / 2**20)
            outcome(reader, done * writes)  # a reader that is behind would take CPU time from the next run
        table = Table(f"{rounds * writes} writes to {KEYS} keys on one node: median rate, and resident memory",
                      "writes/s", "MiB halfway", "MiB at the end")
        for name in nodes:
            table.row(name, f"{statistics.median(rates[name]):.0f}", f"{memory[name][rounds // 2 - 1]:.0f}",
                      f"{memory[name][-1]:.0f}")
        stack.enter_context(reading([idler]))
        print(f"The reader got: {outcome(reader, rounds * writes)}.",
              f"The other watcher, when it read at last: {outcome(idler, rounds * writes)}.")
