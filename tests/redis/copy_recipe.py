"""Runs examples/migration/copy_from_redis.py between a real redis-server and dhtd.

    copy_recipe.py DHTD
"""
import contextlib
import math
import os
import pathlib
import re
import runpy
import shutil
import subprocess
import sys
import time

import redis

from harness import HOST, PATIENCE, free_port, require
from harness.nodes import Servers
from harness.resp import Connection, error_code

RECIPE = pathlib.Path(__file__).resolve().parents[2] / "examples/migration" / "copy_from_redis.py"
RELEASED_RECIPES = sorted(pathlib.Path(__file__).resolve().parents[1].glob(f"compatibility/*/examples/{RECIPE.name}"))
MIB = 1024 * 1024
HOUR_MS = 3_600_000
FORGED = b"\377dht-members/set\000\027\327\244\034"
# More keys than one SCAN returns, and more bytes than one batch takes.
STRINGS = {bytes(range(256)): b"\0\xff\r\n", b"empty": b"", b"k" * 65536: b"longest key",
           **{b"key%d" % i: b"%d" % i for i in range(1500)}, **{b"large%d" % i: b"v" * MIB for i in range(9)}}


def copy(source_port, target_port, *options, code, says, recipe=RECIPE, **environment):
    urls = [f"redis://{HOST}:{port}" for port in (source_port, target_port)]
    run = subprocess.run([sys.executable, recipe, *urls, *options], env={**os.environ, **environment}, text=True,
                         stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE, check=False)
    require(run.returncode == code and all(text in run.stdout for text in says) and "Traceback" not in run.stdout,
            f"expected exit code {code} and {says}, got {run.returncode}:\n{run.stdout}")


def check_strings_and_ends(source, target, ports, recipe=RECIPE):
    source.mset(STRINGS)
    began = time.monotonic()
    source.pexpire("key1", HOUR_MS)
    copy(*ports, code=0, says=[f"{len(STRINGS)} copied"], recipe=recipe)
    left_ms = target.pttl("key1")
    require(0 < HOUR_MS - left_ms < (time.monotonic() - began + 1) * 1000, f"the time left is {left_ms} ms")
    require(target.pttl("key2") == -1, "an entry without an end got one")
    require(target.mget(STRINGS) == list(STRINGS.values()), "the values differ")
    require(source.dbsize() == target.dbsize() == len(STRINGS), "the numbers of keys differ")


def check_released_recipes(source, target, ports):
    require(len(RELEASED_RECIPES) >= 1, "the recipe of the last release is missing")
    for recipe in RELEASED_RECIPES:
        source.flushall()
        target.flushall()
        check_strings_and_ends(source, target, ports, recipe)


def check_repetition(source, target, ports):
    source.mset({"both": "from Redis", "new": "1"})
    target.set("both", "from dhtd", px=HOUR_MS)
    copy(*ports, "--keep-existing", code=0, says=["1 copied", "1 kept in dhtd"])
    require(target.get("both") == b"from dhtd", "--keep-existing overwrote an entry")
    copy(*ports, code=0, says=["2 copied"])
    require((target.get("both"), target.pttl("both")) == (b"from Redis", -1), "the entry was not overwritten")


def check_left_out_keys(source, target, ports):
    source.mset({"": "1", "k" * 65537: "1", "huge": "v" * (MIB + 1), "small": "1"})
    source.rpush(b"queue\xff", "job", "v" * (MIB + 1))
    source.set("forged", FORGED)
    copy(*ports, code=3, says=["1 copied", r"Left out 'queue\xff': an element over", "Left out 'forged': a string",
                               "2 left out: key empty", "1 left out: value over"])
    require(target.keys() == [b"small"], "other keys than the small string were copied")
    copy(*ports, f"--max-value-bytes={2 * MIB}", code=1, says=["Stopped by dhtd", "over a limit"])


def check_hashes_and_sets(source, target, ports):
    many = {b"field%d" % i: bytes([i % 256]) * (i % 200) for i in range(5000)}
    largest = {b"f": b"v" * MIB}
    hashes = {"user": {b"name": b"anna", b"": b""}, "many": many, "largest": largest}
    for key, fields in {**hashes, "over": {b"f": b"v" * (MIB + 1)}}.items():
        source.hset(key, mapping=fields)
    source.sadd("tags", *many)
    source.pexpire("tags", HOUR_MS)
    target.hset("user", "old", "1")
    copy(*ports, "--keep-existing", code=3, says=["3 copied", "1 kept in dhtd", "Left out 'over': an element"])
    require(target.hgetall("user") == {b"old": b"1"}, "--keep-existing changed a hash")
    copy(*ports, code=3, says=["4 copied"])
    require({key: target.hgetall(key) for key in hashes} == hashes, "the hashes differ")
    require(target.smembers("tags") == set(many), "the sets differ")
    require(0 < target.pttl("tags") <= HOUR_MS and target.pttl("user") == -1, "the times left differ")


def check_sorted_sets(source, target, ports):
    scores = {b"top": math.inf, b"bottom": -math.inf, b"tenth": 0.1, b"huge": 1e18, b"tiny": 5e-324, b"": 0, b"\xff": 0}
    many = {b"member%d" % i: i % 1000 / 7 - 50 for i in range(5000)}
    longest = b"m" * MIB
    sorted_sets = {"scores": scores, "many": many, "largest": {longest: 1}}
    for key, members in {**sorted_sets, "over": {longest + b"m": 1}}.items():
        source.zadd(key, members)
    source.pexpire("many", HOUR_MS)
    target.zadd("scores", {"old": 1})
    copy(*ports, "--keep-existing", code=3, says=["2 copied", "1 kept in dhtd", "Left out 'over': an element"])
    require(target.zrange("scores", 0, -1) == [b"old"], "--keep-existing changed a sorted set")
    copy(*ports, code=3, says=["3 copied", "1 left out: an element over"])
    for key, members in sorted_sets.items():
        copied = target.zrange(key, 0, -1, withscores=True)
        require(dict(copied) == members and copied == source.zrange(key, 0, -1, withscores=True), f"{key} differs")
    require(0 < target.pttl("many") <= HOUR_MS and target.pttl("scores") == -1, "the times left differ")
    require(not target.exists("over"), "a part of the set over the limit was copied")


def check_lists(source, target, ports):
    lists = {"jobs": [b"", b"\xff", b"same", b"same"], "pages": [b"%d" % i for i in range(2000)], "one": [b"v" * MIB]}
    for key, elements in lists.items():
        source.rpush(key, *elements)
    source.pexpire("jobs", HOUR_MS)
    for _ in range(2):
        copy(*ports, code=0, says=["3 copied"])
        require({key: target.lrange(key, 0, -1) for key in lists} == lists, "the lists differ")
    require(0 < target.pttl("jobs") <= HOUR_MS and target.pttl("pages") == -1, "the times left differ")


def stream_state(port, key):
    """Without the times, and without the nodes of Redis' radix tree."""
    with Connection(port) as connection:
        def info(*words):
            return [dict(zip(row[::2], row[1::2], strict=True)) for row in connection.call("XINFO", *words)]

        summary = connection.call("XINFO", "STREAM", key)
        state = [pair for pair in zip(summary[::2], summary[1::2], strict=True) if b"radix" not in pair[0]]
        state.append(connection.call("XRANGE", key, "-", "+"))
        for group in info("GROUPS", key):
            consumers = [(row[b"name"], row[b"pending"]) for row in info("CONSUMERS", key, group[b"name"])]
            pending = connection.call("XPENDING", key, group[b"name"], "-", "+", 10_000)
            state += [group, consumers, [(entry_id, owner, deliveries) for entry_id, owner, _, deliveries in pending]]
        return state


def check_streams(source, target, ports):
    commands = [f"XADD events {i // 7 + 1}-{i % 7} number {i}" for i in range(2500)] + [
        "XADD events 900-0 twice 1 twice 2", "XADD events 901-0 deleted 1", "XDEL events 901-0", "XTRIM events MINID 2",
        "XGROUP CREATE events mail 0", "XGROUP CREATE events temporary $", "XGROUP CREATECONSUMER events mail idle",
        "XREADGROUP GROUP mail anna COUNT 1200 STREAMS events >", "XREADGROUP GROUP mail bert COUNT 5 STREAMS events >",
        "XACK events mail 2-1", f"XCLAIM events mail bert 0 2-0 IDLE {HOUR_MS} RETRYCOUNT 7",
        f"PEXPIRE events {HOUR_MS}",
        "XADD drained 1-0 a 1", "XGROUP CREATE drained mail 0", "XREADGROUP GROUP mail anna STREAMS drained >",
        "XDEL drained 1-0",
        "XGROUP CREATE empty mail 0 MKSTREAM", "XGROUP DESTROY empty mail"]
    with Connection(ports[0]) as connection:
        require(not any(map(error_code, connection.pipeline(map(str.split, commands)))), "Redis has refused a command")
    for _ in range(2):
        copy(*ports, code=0, says=["3 copied"])
    source.xack("drained", "mail", "1-0")  # a pending entry that the stream has lost is not copied
    for key in "events", "drained", "empty":
        require(stream_state(ports[0], key) == stream_state(ports[1], key), f"the stream {key} differs")
    idle_ms = target.xpending_range("events", "mail", "-", "+", 1)[0]["time_since_delivered"]
    require(HOUR_MS <= idle_ms < 2 * HOUR_MS, f"the pending entry has been idle for {idle_ms} ms")
    require(0 < target.pttl("events") <= HOUR_MS and target.dbsize() == 3, "the TTL or the number of keys differs")


def check_large_collections(source, target, ports):
    names = [b"%02000d" % i for i in range(4500)]  # more than RENAME could take
    source.hset("hash", mapping=dict.fromkeys(names, b"1"))
    source.sadd("set", *names)
    source.zadd("zset", {name: -i for i, name in enumerate(names)})
    source.rpush("list", *names)
    source.pexpire("list", HOUR_MS)
    target.sadd("set", "old")
    copy(*ports, "--keep-existing", code=0, says=["3 copied", "1 kept in dhtd"])
    require(target.smembers("set") == {b"old"} and target.dbsize() == 4, "--keep-existing changed the set")
    source.rpush("late", *names, "v" * (MIB + 1))
    source.rpush("k" * 1025, *names[:600])  # dhtd stores a collection with so long a key as one value
    source.xadd("wide", {"a": "v" * MIB, "b": "v" * MIB})
    copy(*ports, code=3, says=["4 copied", "Left out 'late': an element over", "2 left out: over a limit of dhtd"])
    require(target.hgetall("hash") == dict.fromkeys(names, b"1") and target.smembers("set") == set(names)
            and target.zrevrange("zset", 0, -1) == target.lrange("list", 0, -1) == names, "the collections differ")
    require(0 < target.pttl("list") <= HOUR_MS, "the list has lost its TTL")
    require(target.dbsize() == 4, "a part or a marker has stayed")


def check_interrupted_collection(source, target, ports):
    class BreakingRedis(redis.Redis):
        def lrange(self, key, first, last):
            if first >= 4000:
                raise redis.ConnectionError("cut")
            return super().lrange(key, first, last)

    elements = [b"%02000d" % i for i in range(4500)]
    source.rpush("list", *elements)
    recipe = runpy.run_path(str(RECIPE))
    with contextlib.suppress(recipe["CopyError"]):
        recipe["Copier"](BreakingRedis(HOST, ports[0]), target, MIB, True).run()
    require(0 < target.llen("list") < len(elements), "the copy was not interrupted within the list")
    copy(*ports, "--keep-existing", code=0, says=["1 copied"])
    require(target.lrange("list", 0, -1) == elements and target.keys() == [b"list"], "--keep-existing kept a part")


def check_other_database(_, target, ports):
    redis.Redis(HOST, ports[0], db=3).set("key", "three")
    copy(*ports, code=3, says=["0 copied", "Not copied: database 3, with 1 keys", "1 left out: in other databases"])
    copy(f"{ports[0]}/0", ports[1], code=0, says=["0 copied", "Not copied: database 3, with 1 keys"])
    copy(f"{ports[0]}/3", ports[1], code=2, says=["/3 for the same database, or with /0"])
    copy(f"{ports[0]}/3", f"{ports[1]}/3", code=0, says=["1 copied"])
    require(redis.Redis(HOST, ports[1], db=3).get("key") == b"three" and not target.keys(), "not in database 3")


def check_field_ttls(source, target, ports):
    """Debian's Redis is older than the TTLs of fields, so a subclass answers HPTTL as Redis 7.4 does."""
    class NewerRedis(redis.Redis):
        def execute_command(self, *words, **options):
            if words[0] == "HPTTL":
                return [HOUR_MS if name == b"code" else -1 for name in words[4:]]
            return super().execute_command(*words, **options)

    source.hset("login", mapping={"name": "anna", "code": "1234"})
    source.hset("user", "name", "anna")
    copier = runpy.run_path(str(RECIPE))["Copier"]
    for drops, keys in ((False, {b"user"}), (True, {b"user", b"login"})):
        copier(NewerRedis(HOST, ports[0]), target, MIB, False, drops).run()
        require(set(target.keys()) == keys, f"the copy has the keys {target.keys()}")


def check_aof_advice(dhtd, servers, target, port):
    """Does what dht import advises for each file of an AOF."""
    origin, duplicate = servers.directory / "origin", servers.directory / "duplicate"
    origin.mkdir()
    writer = redis.Redis(HOST, servers.start_redis("--dir", origin, "--appendonly", "yes", "--appendfsync", "always").port)
    writer.mset({"counter": 100, "other": 1})
    writer.bgrewriteaof()
    servers.wait_for("the AOF has a new base", lambda: len(list(origin.glob("*/*.aof.2.*"))) == len(list(origin.glob("*/*.aof.?.*"))) == 2)
    writer.incr("counter")
    shutil.copytree(origin, duplicate)
    for path in duplicate.glob("*/*"):
        run = subprocess.run([pathlib.Path(dhtd).parents[1] / "dht/dht", "import", "--check", path], check=False,
                             capture_output=True, text=True)
        require("--appendonly yes" in run.stderr and RECIPE.name in run.stderr, f"{path.name}: {run.stderr}")
    loaded = servers.start_redis("--dir", duplicate, "--appendonly", "yes")
    servers.wait_for("Redis has loaded the AOF", lambda: not redis.Redis(HOST, loaded.port).info()["loading"])
    copy(loaded.port, port, code=0, says=["2 copied"])
    require(target.get("counter") == b"101", "the counter is wrong")


def check_hyperloglogs(source, target, ports):
    source.pfadd("sparse", "anna")
    source.pfadd("dense", *range(5000))
    source.set("text", "HYLL is only the first word of this text")
    copy(*ports, code=3, says=["1 copied", "'sparse': a HyperLogLog, which is unusable", "2 left out: a HyperLogLog"])
    require(target.keys() == [b"text"], f"the copy has the keys {target.keys()}")


def check_redis_cluster(servers, target, port):
    buses = [free_port() for _ in range(3)]
    options = "--cluster-enabled", "yes", "--cluster-require-full-coverage", "no", "--requirepass", "secret"
    ports = [servers.start_redis(*options, "--cluster-port", bus, "--cluster-config-file", f"{bus}.conf").port
             for bus in buses]
    shards = [redis.Redis(HOST, shard_port, password="secret") for shard_port in ports]
    for number, (shard, slots) in enumerate(zip(shards, ((0, 5000), (5001, 11000), (11001, 16382)))):
        shard.execute_command("CLUSTER", "SET-CONFIG-EPOCH", number + 1)
        shard.execute_command("CLUSTER", "ADDSLOTSRANGE", *slots)
        shard.execute_command("CLUSTER", "MEET", HOST, ports[0], buses[0])
        shard.execute_command("ACL", "SETUSER", "limited", "on", ">word", "~*", "+@all", "-info")

    def wait_for_slots(count):
        servers.wait_for(f"all nodes know {count} slots", lambda: all(
            re.search(rb"state:ok\s+cluster_slots_assigned:%d" % count, shard.execute_command("CLUSTER", "INFO"))
            for shard in shards))

    wait_for_slots(16383)
    copy(ports[0], port, code=1, says=["1 hash slots have no primary"], SOURCE_PASSWORD="secret")
    shards[0].execute_command("CLUSTER", "ADDSLOTS", 16383)
    wait_for_slots(16384)
    strings = {b"key%d" % i: b"%d" % i for i in range(100)}
    cluster = redis.RedisCluster(HOST, ports[0], password="secret")
    cluster.mset_nonatomic(strings)
    cluster.hset("user", "name", "anna")
    require(all(shard.dbsize() for shard in shards), "a primary has no keys")
    target.flushall()
    copy(ports[1], port, code=0, says=["3 primaries", "101 copied"], SOURCE_PASSWORD="secret")
    require(target.mget(strings) == list(strings.values()) and target.hget("user", "name") == b"anna", "keys differ")
    copy(f"{ports[1]}?username=limited", port, code=0, says=["101 copied"], SOURCE_PASSWORD="word")

    class ReshardingTarget(redis.Redis):
        """Moves an empty slot when the first batch arrives."""
        def pipeline(self, *arguments, **options):
            for shard in shards:
                shard.execute_command("CLUSTER", "SETSLOT", 1, "NODE", shards[1].execute_command("CLUSTER", "MYID"))
            return super().pipeline(*arguments, **options)

    recipe = runpy.run_path(str(RECIPE))
    try:
        recipe["Copier"](shards[0], ReshardingTarget(HOST, port), MIB, False).run_on_cluster(f"redis://:secret@{HOST}")
        require(False, "a slot has moved unnoticed")
    except recipe["CopyError"] as error:
        require("have moved" in str(error), str(error))
    shards[2].execute_command("CLUSTER", "SETSLOT", 0, "IMPORTING", shards[0].execute_command("CLUSTER", "MYID"))
    copy(ports[1], port, code=1, says=[f"{ports[2]}: a hash slot is being migrated"], SOURCE_PASSWORD="secret")
    shards[2].config_set("requirepass", "other")
    copy(ports[1], port, code=1, says=[f"Stopped by Redis at {HOST}:{ports[2]}"], SOURCE_PASSWORD="secret")


def check_errors(source, _, ports):
    copy(f"{ports[0]}/x", ports[1], code=2, says=["'x' is not the number of a database"])
    copy(f"{ports[0]}/0?foo=1", ports[1], code=2, says=["unknown parameter"])
    copy(ports[0], free_port(), code=1, says=["Stopped by dhtd", "refused"])
    source.config_set("requirepass", "secret")
    copy(*ports, code=1, says=["Stopped by Redis", "Authentication"])
    copy(*ports, code=0, says=["0 copied"], SOURCE_PASSWORD="secret")


def main(dhtd):
    with Servers(dhtd) as servers:
        ports = servers.start_redis().port, servers.start_cluster(2, "--partitions=16")[0].port
        source, target = (redis.Redis(HOST, port) for port in ports)
        for check in (check_strings_and_ends, check_released_recipes, check_repetition, check_left_out_keys,
                      check_hashes_and_sets, check_sorted_sets, check_lists, check_streams, check_large_collections,
                      check_interrupted_collection, check_other_database, check_field_ttls, check_hyperloglogs,
                      check_errors):
            source.flushall()
            target.flushall()
            check(source, target, ports)
        check_aof_advice(dhtd, servers, target, ports[1])
        check_redis_cluster(servers, target, ports[1])


if __name__ == "__main__":
    main(sys.argv[1])
