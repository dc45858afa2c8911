"""What a listing and a watch of a few keys cost in a large table, with and without an index."""
from contextlib import closing

from clients import HttpWriter, RedisWriter, Watcher
from harness import require
from harness.nodes import Node, Servers
from setting import Setting, Table, cpu_seconds

CONFIG_KEYS = 50
CONFIG = "config/"


def put_config(node: Node) -> None:
    with closing(HttpWriter(node.port)) as writer:
        for number in range(CONFIG_KEYS):
            writer.put(f"{CONFIG}app/{number}")


def fill(node: Node, entries: int) -> None:
    with closing(RedisWriter(node.redis_port, entries, 1000)) as writer:
        while writer.written < entries:
            writer.write()


def list_config(node: Node) -> None:
    require((node.get(f"/kv?values&prefix={CONFIG}") or b"").count(b'"key"') == CONFIG_KEYS, "a listing lacks keys")


def watch_config(node: Node) -> None:
    with closing(Watcher(node.port, CONFIG)) as watcher:
        watcher.read_until_synced()
        require(watcher.puts == CONFIG_KEYS, "a watch lacks keys")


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
                task(node)
                spent.append(f"{(cpu_seconds([node]) - before) * 1000:.0f}")
            table.row("with the index" if options else "without an index", *spent)
