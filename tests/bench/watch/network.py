"""Listings, watches and exports of three nodes whose links have a round trip, beside etcd. Clients have none."""
import shutil
import statistics
import time
from collections.abc import Callable
from contextlib import ExitStack, closing
from functools import partial

from clients import VALUE, HttpWriter, RedisWriter, Watcher
from etcd import EtcdWatcher, EtcdWriter
from harness import HOST, free_ports, require
from harness.nodes import Node, Servers
from relay import relaying
from setting import Setting, Table, cpu_seconds

CONFIG_KEYS = 50
CONFIG = "config/"


def median_ms(task: Callable[[int], object]) -> str:
    times = []
    for run in range(3):
        began = time.monotonic()
        task(run)
        times.append(time.monotonic() - began)
    return f"{statistics.median(times) * 1000:.0f}"


def put_config(node: Node) -> None:
    with closing(HttpWriter(node.port)) as writer:
        for number in range(CONFIG_KEYS):
            writer.put(f"{CONFIG}app/{number}")


def fill(node: Node, entries: int, value: bytes = VALUE) -> None:
    with closing(RedisWriter(node.redis_port, entries, 1000, value)) as writer:
        while writer.written < entries:
            writer.write()


def list_config(node: Node, _run: int) -> None:
    require((node.get(f"/kv?values&prefix={CONFIG}") or b"").count(b'"key"') == CONFIG_KEYS, "a listing lacks keys")


def watch_config(node: Node, run: int) -> None:
    """Each run has another prefix, so it opens its own feeds."""
    with closing(Watcher(node.port, CONFIG + "app"[:run])) as watcher:
        watcher.read_until_synced()
        require(watcher.puts == CONFIG_KEYS, "a watch lacks keys")


def measure_dhtd(setting: Setting, round_trip_ms: int) -> list[str]:
    targets = dict(zip(free_ports(3), free_ports(3), strict=True))
    with relaying(targets, round_trip_ms), Servers(setting.dhtd) as servers:
        nodes: list[Node] = []
        for relay, port in targets.items():
            nodes.append(servers.start_node(f"--advertise={HOST}:{relay}", join=nodes[0] if nodes else None, port=port))
        servers.wait_until_safe(nodes)
        put_config(nodes[0])
        figures = [median_ms(partial(task, nodes[0])) for task in (list_config, watch_config)]
        fill(nodes[0], 1000 if setting.is_quick else 5000, b"v" * 4000)
        began = time.monotonic()
        size = len(nodes[0].get("/dht/export") or b"")
        require(size, "the export has failed")
        return [*figures, f"{size / (time.monotonic() - began) / 1e6:.1f}"]


def measure_etcd(setting: Setting, round_trip_ms: int) -> list[str]:
    targets = dict(zip(free_ports(3), free_ports(3), strict=True))
    with relaying(targets, round_trip_ms), Servers(setting.dhtd) as servers, ExitStack() as stack:
        ports = servers.start_etcd(3, relays=targets)
        writer = stack.enter_context(closing(EtcdWriter(ports[0])))
        for number in range(CONFIG_KEYS):
            writer.send_put(f"{CONFIG}{number}")
            writer.read_message()

        def read_range(_run: int) -> None:
            writer.send_range(CONFIG)
            writer.read_message()

        def read_range_and_watch(run: int) -> None:
            read_range(run)
            with closing(EtcdWatcher(ports[0], CONFIG)) as watcher:
                watcher.read_until_synced()

        figures = [median_ms(read_range), median_ms(read_range_and_watch)]
    return figures


def network(setting: Setting) -> None:
    require(shutil.which("etcd"), "the part network needs etcd (Debian: etcd-server)")
    table = Table(f"Milliseconds for {CONFIG_KEYS} keys", "list", "watch", "export MB/s", "etcd: list", "etcd: watch")
    for round_trip_ms in (2, 30):
        table.row(f"round trip of {round_trip_ms} ms", *measure_dhtd(setting, round_trip_ms),
                  *measure_etcd(setting, round_trip_ms))


def index(setting: Setting) -> None:
    entries = 100_000 if setting.is_quick else 3_000_000
    table = Table(f"CPU ms of one node for {CONFIG_KEYS} keys beside {entries}", "list", "watch")
    for options in ([], [f"--index-prefix={CONFIG}"]):
        with Servers(setting.dhtd) as servers:
            node = servers.start_node(*options)
            put_config(node)
            fill(node, entries)
            spent = []
            for task in (list_config, watch_config):
                before = cpu_seconds([node])
                task(node, 0)
                spent.append(f"{(cpu_seconds([node]) - before) * 1000:.0f}")
            table.row("with the index" if options else "without an index", *spent)
