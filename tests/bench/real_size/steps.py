"""The steps, and the limits of what each step may send and write."""
import shutil
import time
from collections.abc import Callable

import tool
from bench import Bench
from cluster import FIRST_NODES
from disk import SpaceWatch, table_bytes, table_files, wait_until_quiet
from harness.nodes import Node
from report import note
from settings import MB

# A returning node may be sent this many times the bytes that were written while it was away.
CATCH_UP_FACTOR = 3
# To free space after a join, a node may write this many times its data.
RECLAIM_FACTOR = 2
# Each start writes one table file, and so many of them may cause a compaction.
KILLS = 4


def fill(bench: Bench) -> None:
    bench.cluster.bootstrap()
    with bench.measure("fill") as step:
        bench.table.fill(bench.cluster.ports)
        step.end = time.monotonic()
        wait_until_quiet(bench)
        note(f"a node has up to {max(map(table_bytes, bench.cluster.serving)) / MB:.0f} MB of table files")
    bench.cluster.set_load(True)
    # A disk that stalls looks quiet. The bytes of a compaction must not be subtracted from all later steps.
    while True:
        files = list(map(table_files, bench.cluster.serving))
        bench.measure_usual("load alone")
        if files == list(map(table_files, bench.cluster.serving)):
            return
        wait_until_quiet(bench)


def restart_with_writes(bench: Bench, node: Node) -> None:
    cluster, missed = bench.cluster, bench.settings.missed_bytes
    stopped = time.monotonic()
    cluster.stop(node)
    bench.table.overwrite(cluster.ports, missed)
    meter, started = bench.sent_meter(), time.monotonic()
    cluster.start(node)
    away = time.monotonic() - stopped
    seconds = cluster.wait_until_settled() - started
    sent = meter.read()
    note(f"{node.name} missed {missed / MB:.1f} MB in {away:.1f} s, and caught up with {sent / MB:.1f} MB "
         f"in {seconds:.1f} s")
    if bench.settings.is_brief and away >= bench.settings.return_patience:
        note("no verdict: the node was away beyond --return-patience")
        return
    bench.verdict.expect(sent <= CATCH_UP_FACTOR * missed,
                         f"restart: {sent / MB:.0f} MB were sent for the {missed / MB:.0f} MB that {node.name} missed")


def restart(bench: Bench) -> None:
    with bench.measure("restart") as step:
        for node in bench.cluster.serving:
            restart_with_writes(bench, node)
        step.end = time.monotonic()
        wait_until_quiet(bench)


def kill(bench: Bench) -> None:
    with bench.measure("kill") as step:
        node = step.killed = bench.cluster.nodes[1]
        for _ in range(1 if bench.settings.is_brief else KILLS):
            killed = time.monotonic()
            bench.cluster.kill(node)
            bench.cluster.start(node)
            step.end = bench.cluster.wait_until_settled()
            note(f"{node.name} was back with all its copies after {step.end - killed:.1f} s")
            wait_until_quiet(bench)


def absence(bench: Bench) -> None:
    """A killed node returns late, with outdated entries. With two copies the others have replaced its copies."""
    cluster = bench.cluster
    node = cluster.nodes[2]
    with bench.measure("absence") as step:
        step.killed = node
        cluster.kill(node)
        step.end = cluster.wait_until_settled()
        wait_until_quiet(bench)
    bench.table.overwrite(cluster.ports, bench.settings.missed_bytes)
    space = SpaceWatch(bench)
    with bench.measure("return") as step:
        cluster.start(node)
        step.end = cluster.wait_until_settled()
        if not bench.settings.is_brief:
            space.wait_until_freed()


def new_disk(bench: Bench) -> None:
    """A killed node returns with an empty directory."""
    with bench.measure("new_disk") as step:
        node = step.killed = bench.cluster.nodes[2]
        bench.cluster.kill(node)
        shutil.rmtree(node.data_directory)
        bench.cluster.start(node)
        step.end = bench.cluster.wait_until_settled()
        wait_until_quiet(bench)


def join(bench: Bench) -> None:
    old_nodes, data, space = bench.cluster.serving, bench.share_bytes, SpaceWatch(bench)
    meters = [bench.written_meter(node) for node in old_nodes]

    def most_written() -> float:
        return max(meter.read() for meter in meters)

    with bench.measure("join") as step:
        bench.cluster.start_new_node()
        step.end = bench.cluster.wait_until_settled()
        space.wait_until_freed(give_up=lambda: most_written() > RECLAIM_FACTOR * data)
        written = most_written()
        note(f"each old node had {data / MB:.0f} MB, keeps {bench.share_bytes / MB:.0f} MB, and wrote at most "
             f"{written / MB:.0f} MB; {time.monotonic() - step.end:.0f} s after the last move the table files have "
             f"at most {max(map(table_bytes, old_nodes)) / MB:.0f} MB")
        bench.verdict.expect(written <= RECLAIM_FACTOR * data,
                             f"join: a node with {data / MB:.0f} MB wrote {written / MB:.0f} MB to free space")


def leave(bench: Bench) -> None:
    if len(bench.cluster.serving) == FIRST_NODES:
        join(bench)
    with bench.measure("leave") as step:
        tool.leave(bench, bench.cluster.serving[-1])
        step.end = bench.cluster.wait_until_settled()
        wait_until_quiet(bench)


def export(bench: Bench) -> None:
    with bench.measure("export"):
        tool.export(bench)


STEPS: dict[str, Callable[[Bench], None]] = {
    step.__name__: step for step in (restart, kill, absence, new_disk, join, leave, export)}
