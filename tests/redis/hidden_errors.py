"""Errors that libraries hide from their callers come with advice, and show in the log and the metrics.

    hidden_errors.py DHTD
"""
import os
import subprocess
import sys

from harness import HOST, require, wait_for
from harness.nodes import Servers
from harness.resp import error_code

LIMIT = 10_000
FILL = "dhtd_collection_fill_ratio"
CALL = "return redis.call(unpack(ARGV))"


def in_multi(client, *command):
    """The reply to the command, or the error of an EXEC that is refused as a whole."""
    client.call("MULTI")
    client.call(*command)
    replies = client.call("EXEC")
    return replies if error_code(replies) else replies[0]


def flushed_log(node, client):
    """The log is written in order, so all earlier lines are there once that of a SCRIPT FLUSH is."""
    line = "audit: SCRIPT FLUSH requested by"
    before = node.log().count(line)
    client.call("SCRIPT", "FLUSH")
    wait_for("SCRIPT FLUSH is audited", lambda: node.log().count(line) > before)
    return node.log()


def check_cross_slot(node, client):
    undeclared = ("EVAL", "redis.call('set', KEYS[1], 1) redis.call('set', ARGV[1], 1)", 1, "a")
    cases = {"command": lambda: client.call("MSETNX", "a", 1, "b", 2),
             "script": lambda: client.call(*undeclared, "b"),
             "queued-script": lambda: in_multi(client, *undeclared, "b"),
             "queued-rename": lambda: in_multi(client, "RENAME", "a", "b")}
    for name, send in cases.items():
        client.call("CLIENT", "SETNAME", name)
        replies = [send(), send()]
        lines = [line for line in flushed_log(node, client).splitlines() if f'name "{name}"' in line]
        require(len(lines) == 1, f"{name} has these log lines: {lines}")
        for text in (*lines, *(reply.text for reply in replies)):
            require(all(part in text for part in ("CROSSSLOT", "key prefix", "one partition")), text)
    client.call("SELECT", 1)
    require("Redisson only in database 0" in client.call(*undeclared, "{a}x").text, "no advice on the database")
    client.call("SELECT", 0)
    for number in range(300):
        client.call("CLIENT", "SETNAME", number)
        cases["command"]()
    require(flushed_log(node, client).count("CROSSSLOT") == 256, "the log lines have no limit")


def check_fill(nodes, client):
    def require_fill(percent):
        ratio = max(node.metric(FILL) for node in nodes)
        require(int(100 * ratio) == percent, f"the fill ratio is {ratio}, and not {percent} %")

    client.call("SET", "string", "x" * LIMIT)
    require_fill(0)
    client.call("SADD", "{c}set", "x" * 6000)
    require_fill(60)
    client.call("EVAL", CALL, 0, "ZADD", "{c}zset", 1, "x" * 7000)
    require_fill(70)
    in_multi(client, "SADD", "{c}other", "y" * 7500)
    require_fill(75)
    require(nodes[0].request("PUT", "/kv/private?field=f", "x" * 8000).status == 201, "the field was not stored")
    require_fill(80)
    wait_for("a warning", lambda: any("sorted set is nearly full" in node.log() for node in nodes))
    require(all("private" not in node.log() for node in nodes), "the log has a key")


def check_full(node, client, code):
    more = "z" * 5000
    for command in (("HSET", "private", "g", more), ("HINCRBY", "private", more, 1), ("SADD", "{c}set", more),
                    ("ZADD", "{c}zset", 1, more), ("ZINCRBY", "{c}zset", 1, more), ("SADD", "new", more * 3),
                    ("SMOVE", "{c}set", "{c}other", "x" * 6000), ("SUNIONSTORE", "{c}new", "{c}set", "{c}other")):
        script = ("EVAL", CALL, 1, command[1], *command)
        replies = [client.call(*command), in_multi(client, *command), client.call(*script), in_multi(client, *script)]
        require({error_code(reply) for reply in replies} == {code}, f"{command[0]} answered {replies}")
    require(error_code(client.call("APPEND", "string", "x")) == "ERR", "a full string has another error")
    require(node.request("PUT", "/kv/private?field=g", more).refusal() == (413, "too_large"), "HTTP has another error")
    program = f"""$redis = new Redis; $redis->connect('{HOST}', {node.port});
        try {{ $redis->zadd('{{c}}zset', 1, '{more}'); }} catch (RedisException $error) {{ echo 'thrown'; }}"""
    is_thrown = subprocess.check_output(["php", "-r", program], text=True) == "thrown"
    require(is_thrown == (code == "OOM"), f"for {code}, an exception of phpredis: {is_thrown}")


def check_missing_features(client):
    for script, part in (("redis.call('pfadd', 'k', 1)", "'pfadd'. dhtd has no HyperLogLogs"),
                         ("redis.call('json.get', 'k')", "'json.get'"), ("redis.call('keys', '*')", "'keys'"),
                         ("coroutine.running()", "'coroutine'. Redis has it, but dhtd does not")):
        reply = client.call("EVAL", script, 0)
        require(reply.code == "ERR" and part in reply.text, reply.text)
    for command in (("LPUSH", "list", 1), ("XADD", "stream", "*", "f", 1), ("BLPOP", "list", 0)):
        reply = client.call(*command)
        require(error_code(reply) == "ERR" and "dht raise-protocol" in reply.text, f"{command[0]} answered {reply}")
    require(f"\nos:{os.uname().sysname} ".encode() in client.call("INFO", "server"), "INFO lacks the system")


def main(dhtd):
    # The long lease keeps a slow machine from causing a failover.
    options = ("--lua", "--partitions=16", "--lease=10000", f"--max-value-bytes={LIMIT}")
    with Servers(dhtd) as servers:
        node = servers.start_node(*options, "--redis-exec=one-slot")
        with node.redis() as client:
            check_cross_slot(node, client)
    # Only without trees does a collection end at the limit of a value.
    options += ("--keep-protocol",)
    for code, count, flags in (("ERR", 1, ("--full-collection-error=err",)), ("OOM", 3, ())):
        with Servers(dhtd) as servers:
            nodes = servers.start_cluster(count, *options, *flags)
            with nodes[0].redis() as client:
                check_fill(nodes, client)
                check_missing_features(client)
            for node in nodes:
                with node.redis() as client:
                    check_full(node, client, code)


if __name__ == "__main__":
    main(sys.argv[1])
