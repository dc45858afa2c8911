"""Makes the same changes in redis-server and in three dhtd nodes, and compares the bytes that subscribers get.

    compare_notifications.py DHTD

It tries each kind of subscription. compare_with_valkey.py has random commands, and tests/unit/redis has the
differences on purpose.
"""
import itertools
import sys

from command_table import parse_case
from harness import require
from harness.nodes import Servers
from harness.resp import Connection, parse

# Each subscription gets the `del` of the key k in database 0, which ends a run. All keys share a slot, and no command
# changes two keys, so that all events have an order.
SUBSCRIPTIONS = (
    [("SUBSCRIBE", "__keyspace@0__:{t}k")],
    [("SUBSCRIBE", "__keyevent@0__:set", "__keyevent@0__:del", "__keyevent@0__:expired")],
    [("SUBSCRIBE", "__keyevent@0__:hset", "__keyevent@0__:expire", "__keyevent@0__:copy_to", "__keyevent@0__:del")],
    [("PSUBSCRIBE", "__keyspace@0__:{t}[jk]*")],
    [("PSUBSCRIBE", "__keyspace*:{t}k")],
    [("PSUBSCRIBE", "__keyevent@*__:del")],
    [("PSUBSCRIBE", "__key*__:*"), ("SUBSCRIBE", "__keyevent@0__:set")],
)
CHANGES = parse_case("changes", r"""
    SET {t}j 1; SET {t}j 2; SETNX {t}j 3; GETSET {t}j 4; GETDEL {t}j; DEL {t}absent; MSET {t}other 1; UNLINK {t}other;
    SET {t}k\r\n\x00 ""; DEL {t}k\r\n\x00; SELECT 3; SET {t}k 1; DEL {t}k; SELECT 0;
    INCR {t}j; DECRBY {t}j 2; INCRBYFLOAT {t}j 0.5; APPEND {t}j 0; SETRANGE {t}j 0 1; SETBIT {t}j 99 1;
    EXPIRE {t}j 5000; PERSIST {t}j; PERSIST {t}j; GETEX {t}j EX 5000; GETEX {t}j PERSIST; SETEX {t}j 5000 1;
    COPY {t}j {t}copy; EXPIRE {t}j -1;
    HSET {t}j a 1; HINCRBY {t}j a 1; HINCRBYFLOAT {t}j a 0.5; HDEL {t}j b; HDEL {t}j a;
    SADD {t}j 1 2 3; SADD {t}j 1; SREM {t}j 1; SINTERSTORE {t}s {t}j; SUNIONSTORE {t}s {t}j; SDIFFSTORE {t}s {t}j;
    SDIFFSTORE {t}s {t}j {t}j; SPOP {t}j; SPOP {t}j 5;
    ZADD {t}j 1 a 2 b 3 c 4 d 5 e; ZINCRBY {t}j 1 e; ZREM {t}j a; ZREMRANGEBYSCORE {t}j 2 2; ZREMRANGEBYRANK {t}j 0 0;
    ZPOPMIN {t}j; ZPOPMAX {t}j;
    ZADD {t}j 0 a 0 b 0 c 0 d; ZREMRANGEBYLEX {t}j - [a; ZREMRANGEBYLEX {t}j - [a; ZRANGESTORE {t}s {t}j 0 1;
    ZUNIONSTORE {t}s 1 {t}j; ZINTERSTORE {t}s 1 {t}j; ZDIFFSTORE {t}s 1 {t}j; ZDIFFSTORE {t}s 2 {t}j {t}j;
    ZRANGESTORE {t}s {t}j 8 9; ZMPOP 1 {t}j MIN; ZMPOP 2 {t}s {t}j MAX COUNT 5;
    RPUSH {t}j a b c d e f g; LPUSH {t}j h; LPUSHX {t}j i; RPUSHX {t}s j; LINSERT {t}j AFTER a k;
    LINSERT {t}j AFTER no k; LSET {t}j 0 l; LREM {t}j 0 k; LREM {t}j 0 no; LTRIM {t}j 0 -1; LPOP {t}j; RPOP {t}j 2;
    LPOP {t}j 0; RPOPLPUSH {t}j {t}j; BLMOVE {t}j {t}j LEFT RIGHT 0; BLPOP {t}j 0; BRPOP {t}s {t}j 0; LMPOP 1 {t}j LEFT;
    BLMPOP 0 1 {t}j RIGHT COUNT 9; RPUSH {t}j a; LTRIM {t}j 1 0; ZADD {t}j 1 a 2 b 3 c; BZPOPMIN {t}j 0;
    BZPOPMAX {t}j 0; BZMPOP 0 1 {t}j MIN; XGROUP CREATE {t}j g 0 MKSTREAM; XADD {t}j 1 f v; XADD {t}j 2 f v;
    XADD {t}j MAXLEN 2 3 f v; XADD {t}j MAXLEN 9 4 f v; XREADGROUP GROUP g anna COUNT 1 STREAMS {t}j >;
    XREADGROUP GROUP g anna STREAMS {t}j >; XCLAIM {t}j g bert 0 2; XAUTOCLAIM {t}j g carl 0 0; XACK {t}j g 2;
    XGROUP CREATECONSUMER {t}j g dora; XGROUP CREATECONSUMER {t}j g dora; XGROUP DELCONSUMER {t}j g anna;
    XGROUP SETID {t}j g 0; XGROUP DESTROY {t}j g; XDEL {t}j 2; XDEL {t}j 2; XTRIM {t}j MAXLEN 0; XTRIM {t}j MAXLEN 0;
    XSETID {t}j 9; DEL {t}j; BITFIELD {t}j SET u8 0 1 INCRBY u8 8 1; BITFIELD {t}j SET u8 0 1; BITFIELD {t}j GET u8 0;
    MULTI; SET {t}j 1; INCR {t}j; DEL {t}j; EXEC; SET {t}j 1 PX 1""").steps
LAST_CHANGES = (("SET", "{t}k", 1), ("DEL", "{t}k"))
LAST_MESSAGES = ([b"__keyspace@0__:{t}k", b"del"], [b"__keyevent@0__:del", b"{t}k"])


def make_changes(servers, writer):
    for step in CHANGES:
        require(not writer.error_of(*step.words), f"{step.text} has failed")
    servers.wait_for("the entry has expired", lambda: writer.call("EXISTS", "{t}j") == 0, pause=0.005)
    for command in LAST_CHANGES:
        writer.call(*command)


def read_run(subscriber):
    replies = [subscriber.read_raw()]
    while parse(replies[-1])[-2:] not in LAST_MESSAGES:
        replies.append(subscriber.read_raw())
    return replies


def received(servers, ports, protocol, subscription):
    with Connection(ports[0]) as subscriber, Connection(ports[1]) as writer:
        require(writer.call("CONFIG", "SET", "notify-keyspace-events", "KEA") == "OK", "CONFIG SET has failed")
        subscriber.call("HELLO", protocol)
        confirmations = []
        for command in subscription:
            confirmations.append(subscriber.raw(*command))
            confirmations += [subscriber.read_raw() for _ in command[2:]]
        make_changes(servers, writer)
        return confirmations + read_run(subscriber)


def main(dhtd):
    # The long lease keeps a slow machine from causing a failover.
    with Servers(dhtd) as servers:
        redis = servers.start_redis()
        nodes = servers.start_cluster(3, "--partitions=16", "--lease=10000")
        ports = itertools.cycle(port for node in nodes for port in (node.port, node.redis_port, node.cluster_port))
        for protocol, subscription in itertools.product((2, 3), SUBSCRIPTIONS):
            theirs = received(servers, (redis.port, redis.port), protocol, subscription)
            ours = received(servers, (next(ports), nodes[0].port), protocol, subscription)
            require(ours == theirs, f"RESP{protocol}, {subscription}:\nRedis: {theirs}\ndhtd:  {ours}")


if __name__ == "__main__":
    main(sys.argv[1])
