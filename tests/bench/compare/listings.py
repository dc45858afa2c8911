"""The page's table for three nodes whose links have a round trip. The links of clients have none."""
import itertools
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, closing
from functools import partial
from typing import Any

from bench.watch.clients import Watcher
from etcd import EtcdWatcher, EtcdWriter
from harness import HOST, free_ports, require
from harness.nodes import Node, join_option
from page import Table
from relay import relaying
from servers import Server
from sides import VALUE

KEYS = 50
PREFIX = "config/of/one/application/in/one/region/"


def milliseconds(task: Callable[[], None]) -> float:
    began = time.monotonic()
    task()
    return (time.monotonic() - began) * 1000


def start_dhtd(servers: Server, relays: dict[int, int]) -> Node:
    nodes = [servers.launch_node(f"node-{port}", port, "--threads=1", f"--advertise={HOST}:{relay}",
                                 join_option(relays), "--expect=3") for relay, port in relays.items()]
    servers.wait_until_safe(nodes)
    return nodes[0]


def put(node: Node, prefix: str, count: int, value: str) -> None:
    with node.redis() as connection:
        replies = connection.pipeline(("SET", f"{prefix}{number}", value) for number in range(count))
    require(set(replies) == {"OK"}, f"the writes got {set(replies)}")


def add_rows(bench: Any, table: Table, round_trip_ms: int) -> None:
    ours, theirs = (dict(zip(free_ports(3), free_ports(3), strict=True)) for _ in range(2))
    with (relaying(ours | theirs, round_trip_ms), Server(bench.programs.dhtd, parent=bench.programs.build) as servers,
          ExitStack() as stack):
        node = start_dhtd(servers, ours)
        put(node, PREFIX, KEYS, VALUE)
        ports = servers.start_etcd(3, relays=theirs)
        writers = [stack.enter_context(closing(EtcdWriter(ports[number % 3]))) for number in range(KEYS)]
        for number, writer in enumerate(writers):
            writer.send_put(f"{PREFIX}{number}")
        for writer in writers:
            writer.read_message()
        members = itertools.cycle(range(3))  # so the place of etcd's leader does not matter
        lengths = itertools.cycle(range(len(PREFIX), 0, -1))  # a watch of another prefix opens its own feeds

        def list_dhtd() -> None:
            require((node.get(f"/kv?values&prefix={PREFIX}") or b"").count(b'"key"') == KEYS, "a listing lacks keys")

        def watch_dhtd() -> None:
            with closing(Watcher(node.port, PREFIX[:next(lengths)])) as watcher:
                watcher.read_until_synced()
                require(watcher.puts == KEYS, "a watch lacks keys")

        def list_etcd() -> None:
            reader = writers[next(members)]
            reader.send_range(PREFIX)
            reader.read_message()

        def watch_etcd() -> None:
            list_etcd()
            with closing(EtcdWatcher(ports[0], PREFIX)) as watcher:
                watcher.read_until_synced()

        for label, tasks in (("list", (list_dhtd, list_etcd)), ("list and watch", (watch_dhtd, watch_etcd))):
            times = bench.alternate({task.__name__: partial(milliseconds, task) for task in tasks}, seconds=2.5)
            table.add(f"{label}, round trip of {round_trip_ms} ms", "etcd", *times.values())


def tables_listings(bench: Any) -> Iterator[Table]:
    """A listing and the start of a watch, behind relays that delay the links between the servers."""
    table = Table("listings", f"ms for {KEYS} keys")
    for round_trip_ms in (2, 30):
        add_rows(bench, table, round_trip_ms)
    yield table


def part_export(bench: Any) -> None:
    """A plain export of 20 MB, behind the same relays."""
    for round_trip_ms in (2, 30):
        relays = dict(zip(free_ports(3), free_ports(3), strict=True))
        with relaying(relays, round_trip_ms), Server(bench.programs.dhtd) as servers:
            node = start_dhtd(servers, relays)
            put(node, "large/", bench.turn_keys // 20, "v" * 4000)
            began = time.monotonic()
            size = len(node.get("/dht/export") or b"")
            require(size, "the export has failed")
            bench.figure(f"export, round trip of {round_trip_ms} ms", size / (time.monotonic() - began) / 1e6, "MB/s")
