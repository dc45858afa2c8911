#!/usr/bin/python3
"""Copies the strings, hashes, sets, sorted sets, lists and streams of one Redis database into dhtd, with their TTLs.

    copy_from_redis.py redis://localhost:6379/0 redis://localhost:9876

For a Redis Cluster, name any one of its nodes: all primaries are copied.
Redis is only read. The copy may be interrupted and repeated. It is no snapshot, and erases no other keys in dhtd.
A large collection is written in parts. Until the last one, dhtd also has the key KEY:unfinished-copy.
A password or token goes into the URL (redis://:TOKEN@HOST:PORT), or into SOURCE_PASSWORD and DHT_TOKEN.
With TLS: rediss://HOST:PORT?ssl_ca_certs=FILE

Exit codes: 0 all keys were copied, 1 stopped by an error, 2 wrong usage, 3 some keys were left out.
Unless the URL of the source names a database, the keys of other databases count as left out.
"""
import argparse
import collections
import contextlib
import itertools
import os
import re
import sys
import urllib.parse

try:
    import redis
except ImportError:
    sys.exit("The library redis-py is missing. Install it: apt-get install python3-redis")

MAX_KEY_BYTES = 64 * 1024
DATABASE_PREFIX_BYTES = 16
KEYS_PER_SCAN = 1000
BYTES_PER_BATCH = 4 * 1024 * 1024
TIMEOUT_SECONDS = 30
PTTL_NO_END = -1
COLLECTION_COMMANDS = {b"hash": "HSET", b"set": "SADD", b"zset": "ZADD", b"list": "RPUSH"}
# A transaction has limits on its words, its commands, and the pages that it changes in a large collection.
WORD_OVERHEAD_BYTES = 16
ELEMENTS_PER_PART = 1000
MARKER_SUFFIX = b":unfinished-copy"
MARKER_KEY_BYTES = 1024
SIZE_ERROR = re.compile("it is over a limit|an element would be larger than")
FIELD_TTLS_REASON = "fields with a TTL, which dhtd lacks (--drop-field-ttls makes them permanent)"
HASH_SLOTS = 16384
# The magic word, the encoding, three unused bytes, and the cached count.
HYPERLOGLOG_HEADER = re.compile(rb"HYLL[\0\1]\0\0\0.{8}", re.DOTALL)


class CopyError(Exception):
    """The text names the server and the cause."""


class LeftOutError(Exception):
    """dhtd cannot store this key. The text is the reason."""


class EndedError(Exception):
    """The key has expired in Redis, or was deleted."""


@contextlib.contextmanager
def errors_of(server):
    try:
        yield
    except redis.RedisError as error:
        raise CopyError(f"{server}: {error}") from error


def raw_reply(reply, **_):
    return reply


def read_info(source, *words):
    """The reply to XINFO, with a dict for the stream, or a list of dicts for its groups or consumers."""
    def to_dict(reply):
        return reply if isinstance(reply, dict) else dict(zip(reply[::2], reply[1::2]))

    reply = source.execute_command("XINFO", *words)
    return to_dict(reply) if words[0] == "STREAM" else [to_dict(item) for item in reply]


def read_by_id(source, command, *words, count_option=()):
    """Yields all rows of XRANGE or XPENDING. Each begins with its id."""
    # redis-py would turn the fields of an entry into a dict, but a field may occur twice.
    source.set_response_callback(command, raw_reply)
    first = 0
    while first < 1 << 128:
        first_id = f"{first >> 64}-{first % (1 << 64)}"
        rows = source.execute_command(command, *words, first_id, "+", *count_option, KEYS_PER_SCAN)
        yield from rows
        if len(rows) < KEYS_PER_SCAN:
            return
        milliseconds, sequence = map(int, rows[-1][0].split(b"-"))
        first = (milliseconds << 64) + sequence + 1  # Redis has exclusive ranges only since 6.2


def read_stream(source, key):
    """Yields the commands that rebuild the stream. Redis has the counters of entries only since 7.0."""
    yield "XGROUP", "CREATE", key, "temporary", 0, "MKSTREAM"  # a stream may have neither entries nor groups
    yield "XGROUP", "DESTROY", key, "temporary"
    for entry_id, fields in read_by_id(source, "XRANGE", key, count_option=["COUNT"]):
        yield "XADD", key, entry_id, *fields
    stream = read_info(source, "STREAM", key)
    yield ("XSETID", key, stream[b"last-generated-id"], "MAXDELETEDID", stream.get(b"max-deleted-entry-id", 0),
           *(["ENTRIESADDED", stream[b"entries-added"]] if b"entries-added" in stream else []))
    for group in read_info(source, "GROUPS", key):
        name, entries_read = group[b"name"], group.get(b"entries-read")
        yield ("XGROUP", "CREATE", key, name, group[b"last-delivered-id"],
               "ENTRIESREAD", -1 if entries_read is None else entries_read)
        for consumer in read_info(source, "CONSUMERS", key, name):
            yield "XGROUP", "CREATECONSUMER", key, name, consumer[b"name"]
        for entry_id, owner, idle_ms, deliveries in read_by_id(source, "XPENDING", key, name):
            yield "XCLAIM", key, name, owner, 0, entry_id, "IDLE", idle_ms, "RETRYCOUNT", deliveries, "FORCE", "JUSTID"


def read_list(source, key):
    for first in itertools.count(step=KEYS_PER_SCAN):
        elements = source.lrange(key, first, first + KEYS_PER_SCAN - 1)
        yield from elements
        if len(elements) < KEYS_PER_SCAN:
            return


def read_elements(source, key, kind):
    """Returns an iterator over the words of each element. For a stream these are whole commands."""
    if kind == b"hash":
        return source.hscan_iter(key, count=KEYS_PER_SCAN)
    if kind == b"set":
        return ((member,) for member in source.sscan_iter(key, count=KEYS_PER_SCAN))
    if kind == b"zset":
        return ((score, member) for member, score in source.zscan_iter(key, count=KEYS_PER_SCAN))
    if kind == b"list":
        return ((element,) for element in read_list(source, key))
    return read_stream(source, key)


def commands_for(key, kind, elements):
    if kind == b"stream":
        return elements
    return [(COLLECTION_COMMANDS[kind], key, *itertools.chain.from_iterable(elements))]


def marker_of(key):
    """While dhtd has only a part of a collection, this string has its key. So --keep-existing does not keep a part."""
    return key[:MARKER_KEY_BYTES] + MARKER_SUFFIX


def is_cluster(source: redis.Redis) -> bool:
    with contextlib.suppress(redis.ResponseError):
        return bool(source.info("cluster").get("cluster_enabled"))
    # A provider may forbid INFO. A node of a cluster also shows itself by refusing keys of two hash slots.
    try:
        source.exists("a", "b")
    except redis.ResponseError as error:
        if "same slot" in str(error):
            return True
        raise CopyError(f"Redis: it may be one node of a cluster. Allow INFO for this user. {error}") from error
    return False


def read_slots(source: redis.Redis) -> list[tuple[int, int, str, int]]:
    """Returns the first and last slot of each range, with the host and port of its primary. The host may be empty."""
    with errors_of("Redis Cluster"):
        ranges = source.execute_command("CLUSTER", "SLOTS")
    slots = sorted((first, last, (primary[0] or b"").decode(), primary[1]) for first, last, primary, *_ in ranges)
    if missing := HASH_SLOTS - sum(last - first + 1 for first, last, _, _ in slots):
        raise CopyError(f"Redis Cluster: {missing} hash slots have no primary. See redis-cli --cluster check")
    return slots


def connect_to_primary(source_url: str, host: str, port: int) -> redis.Redis:
    """Keeps the user, the password and the TLS options of the URL."""
    url = urllib.parse.urlparse(source_url)
    if url.scheme == "unix":
        url = url._replace(scheme="redis", path="")
    host = host or url.hostname or "localhost"
    login = "".join(url.netloc.rpartition("@")[:2])
    address = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    primary: redis.Redis = connect(url._replace(netloc=login + address).geturl(), "SOURCE_PASSWORD")
    return primary


def check_no_migration(primaries: dict[str, redis.Redis]) -> None:
    """A key that moves could be missed on both of its nodes. Only these two nodes know of an open migration."""
    for name, primary in primaries.items():
        with errors_of(name):
            if re.search(rb"\[\d+-[<>]-", primary.execute_command("CLUSTER", "NODES")):
                raise CopyError(f"{name}: a hash slot is being migrated. Let the resharding finish")


class Copier:

    def __init__(self, source, target, max_value_bytes, keeps_existing, drops_field_ttls=False):
        self._source = source
        self._source_name = "Redis"
        self._target = target
        target.set_response_callback("XCLAIM", raw_reply)  # redis-py would miss the option JUSTID
        self._max_value_bytes = max_value_bytes
        self._keeps_existing = keeps_existing
        self._checks_field_ttls = not drops_field_ttls
        self.done = collections.Counter(copied=0)
        self.left_out = collections.Counter()

    def run(self):
        with errors_of("dhtd"):
            self._target.ping()
        self._name_other_databases()
        self._copy_source()

    def run_on_cluster(self, source_url: str) -> None:
        with errors_of("dhtd"):
            self._target.ping()
        seed = self._source
        slots = read_slots(seed)
        primaries = {f"Redis at {host}:{port}": connect_to_primary(source_url, host, port)
                     for _, _, host, port in slots}
        check_no_migration(primaries)
        print(f"Copying the {len(primaries)} primaries of a Redis Cluster.", file=sys.stderr)
        for name, primary in primaries.items():
            self._source_name, self._source = name, primary
            self._copy_source()
        check_no_migration(primaries)
        if read_slots(seed) != slots:
            raise CopyError("Redis Cluster: hash slots have moved during the copy, so keys may be missing")

    def _copy_source(self):
        cursor = 0
        while True:
            with errors_of(self._source_name):
                cursor, keys = self._source.scan(cursor, count=KEYS_PER_SCAN)
            by_type = self._group_by_type(keys)
            for batch in self._batches(by_type.pop(b"string", [])):
                self._copy(batch)
            for kind, collections_of_kind in by_type.items():
                for key, marked_key in zip(collections_of_kind, self._read_markers(collections_of_kind)):
                    self._copy_collection(key, kind, is_unfinished=marked_key == key)
            if cursor == 0:
                return

    def _name_other_databases(self):
        own = f"db{database_of(self._source) or 0}"
        # A provider may forbid INFO.
        with errors_of("Redis"), contextlib.suppress(redis.ResponseError):
            for name, counts in self._source.info("keyspace").items():
                if name != own and re.fullmatch("db[0-9]+", name):
                    print(f"Not copied: database {name[2:]}, with {counts['keys']} keys. For them, run the copy again "
                          f"with /{name[2:]} at the end of the source, and one of /0 to /15 at the end of the target.", file=sys.stderr)
                    if database_of(self._source) is None:
                        self.left_out["in other databases (end the source with /0 to accept that)"] += counts["keys"]

    def _has_field_ttls(self, key, names):
        for first in range(0, len(names) if self._checks_field_ttls else 0, KEYS_PER_SCAN):
            part = names[first:first + KEYS_PER_SCAN]
            try:
                times_left = self._source.execute_command("HPTTL", key, "FIELDS", len(part), *part)
            except redis.ResponseError as error:
                if "unknown command" not in str(error).lower():
                    raise
                self._checks_field_ttls = False  # before Redis 7.4 fields have no TTLs
                return False
            if any(left_ms != PTTL_NO_END for left_ms in times_left):
                return True
        return False

    def _ask_source(self, command, keys):
        pipeline = self._source.pipeline(transaction=False)
        for key in keys:
            pipeline.execute_command(command, key)
        with errors_of(self._source_name):
            return pipeline.execute()

    def _leave_out(self, key, reason):
        self.left_out[reason] += 1
        print(f"Left out {repr(key[:200])[1:]}: {reason}", file=sys.stderr)

    def _group_by_type(self, keys):
        by_type = collections.defaultdict(list)
        for key, kind in zip(keys, self._ask_source("TYPE", keys)):
            if kind == b"none":
                self.done["ended meanwhile"] += 1
            elif kind not in (b"string", b"stream", *COLLECTION_COMMANDS):
                self._leave_out(key, f"type {kind.decode()}")
            elif not 0 < len(key) <= MAX_KEY_BYTES - (DATABASE_PREFIX_BYTES if database_of(self._target) else 0):
                self._leave_out(key, "key empty or over 64 KiB")
            else:
                by_type[kind].append(key)
        return by_type

    def _batches(self, keys):
        """Groups the keys by the sizes of their values, so that large values need little memory."""
        batch, batch_bytes = [], 0
        for key, size in zip(keys, self._ask_source("STRLEN", keys)):
            if size > self._max_value_bytes:
                self._leave_out(key, "value over --max-value-bytes")
                continue
            batch.append(key)
            batch_bytes += len(key) + size
            if batch_bytes >= BYTES_PER_BATCH:
                yield batch
                batch, batch_bytes = [], 0
        yield batch

    def _copy(self, keys):
        values = self._ask_source("GET", keys)
        # The time left does not depend on the clocks of the servers. It is read last, so that it is fresh.
        times_left = self._ask_source("PTTL", keys)
        pipeline = self._target.pipeline(transaction=False)
        sent = []
        for key, value, left_ms in zip(keys, values, times_left):
            if value is not None and HYPERLOGLOG_HEADER.match(value):
                self._leave_out(key, "a HyperLogLog, which is unusable because dhtd has no PFADD and PFCOUNT")
            elif value is not None and (left_ms > 0 or left_ms == PTTL_NO_END):
                sent.append(key)
                pipeline.set(key, value, px=left_ms if left_ms > 0 else None, nx=self._keeps_existing)
            else:
                self.done["ended meanwhile"] += 1
        with errors_of("dhtd"):
            # The library's own exception would quote the value, which may be large or secret.
            replies = pipeline.execute(raise_on_error=False)
            errors = []
            for key, reply in zip(sent, replies):
                if "would look like a hash or set" in str(reply):
                    self._leave_out(key, "a string that dhtd would take for a hash or set")
                elif isinstance(reply, Exception):
                    errors.append(reply)
            self.done["copied"] += replies.count(True)
            if self._keeps_existing:
                self.done["kept in dhtd"] += replies.count(None)
            if errors:
                raise errors[0]

    def _read_markers(self, keys):
        pipeline = self._target.pipeline(transaction=False)
        for key in keys:
            pipeline.get(marker_of(key))
        with errors_of("dhtd"):
            return pipeline.execute()

    def _split(self, key, kind):
        """Yields the elements of each transaction, and whether it is the last.

        Additions all over a hash or set change many pages, so only its first part may have many elements.
        """
        part, part_bytes, is_limited = [], 0, kind in (b"list", b"stream")
        for words in read_elements(self._source, key, kind):
            sizes = [len(word) for word in words if isinstance(word, bytes)]
            if max(sizes) > max(self._max_value_bytes, len(key) if kind == b"stream" else 0):
                raise LeftOutError("an element over --max-value-bytes")
            if part_bytes >= BYTES_PER_BATCH or (is_limited and len(part) == ELEMENTS_PER_PART):
                yield part, False
                part, part_bytes, is_limited = [], 0, True
            part.append(words)
            part_bytes += sum(sizes) + WORD_OVERHEAD_BYTES * len(words)
        yield part, True

    def _read_parts(self, key, kind):
        """Yields the commands of each transaction, and whether it is the last."""
        with errors_of(self._source_name):
            try:
                for part, is_last in self._split(key, kind):
                    if kind == b"hash" and self._has_field_ttls(key, [name for name, _ in part]):
                        raise LeftOutError(FIELD_TTLS_REASON)
                    left_ms = self._source.pttl(key) if is_last else PTTL_NO_END
                    if not part or (left_ms <= 0 and left_ms != PTTL_NO_END):
                        raise EndedError
                    expiry = [("PEXPIRE", key, left_ms)] if left_ms > 0 else []
                    yield commands_for(key, kind, part) + expiry, is_last
            except redis.ResponseError:
                if self._source.exists(key):
                    raise
                raise EndedError from None  # XINFO and XPENDING fail without the key

    def _copy_collection(self, key, kind, is_unfinished):
        """A collection of one part is one transaction, so that no reader sees a part."""
        keeps_existing = self._keeps_existing and not is_unfinished
        has_marker = has_part = is_unfinished
        with errors_of("dhtd"):
            try:
                for number, (commands, is_last) in enumerate(self._read_parts(key, kind)):
                    if number == 0 and not is_last and not (keeps_existing and self._target.exists(key)):
                        has_marker = self._target.set(marker_of(key), key)
                    if number > 0:
                        self._write(commands)
                    elif not self._write([("DEL", key), *commands], unless_exists=key if keeps_existing else None):
                        self.done["kept in dhtd"] += 1
                        break
                    has_part = not is_last
                else:
                    self.done["copied"] += 1
            except EndedError:
                self.done["ended meanwhile"] += 1
            except LeftOutError as error:
                self._leave_out(key, str(error))
            if has_part:
                self._target.delete(key)
            if has_marker:
                self._target.delete(marker_of(key))

    def _write(self, commands, unless_exists=None):
        """One transaction. Returns False, and writes nothing, if dhtd has the key `unless_exists`."""
        with self._target.pipeline() as transaction:
            if unless_exists:
                transaction.watch(unless_exists)
                if transaction.exists(unless_exists):
                    return False
            transaction.multi()
            for command in commands:
                transaction.execute_command(*command)
            try:
                replies = transaction.execute(raise_on_error=False)
            except redis.WatchError as error:
                if isinstance(error.__context__, (redis.ConnectionError, redis.TimeoutError)):
                    raise error.__context__ from None
                return False
            except redis.ResponseError as error:
                replies = [error]
        for reply in replies:
            if isinstance(reply, Exception) and SIZE_ERROR.search(str(reply)):
                raise LeftOutError("over a limit of dhtd")
            if isinstance(reply, Exception):
                raise reply
        return True

    def print_counts(self):
        for outcome, count in self.done.items():
            print(f"{count} {outcome}")
        for reason, count in sorted(self.left_out.items()):
            print(f"{count} left out: {reason}")


def database_of(client):
    """None if the URL names none."""
    return client.connection_pool.connection_kwargs.get("db")


def connect(url, password_variable):
    """Raises ValueError if the URL is wrong."""
    parts = urllib.parse.urlparse(url)
    # redis-py would take the database 0.
    if parts.scheme != "unix" and not re.fullmatch(r"/?[0-9]*", parts.path):
        raise ValueError(f"'{parts.path[1:]}' is not the number of a database")
    client = redis.Redis.from_url(url, password=os.environ.get(password_variable), socket_timeout=TIMEOUT_SECONDS)
    try:
        client.connection_pool.make_connection()  # does not connect yet
    except TypeError as error:
        raise ValueError(f"a URL has an unknown parameter: {error}") from None
    return client


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("source", help="URL of the Redis, with the number of the database, or of a cluster node")
    parser.add_argument("target", help="URL of --port of any dhtd node, with the number of the database")
    parser.add_argument("--keep-existing", action="store_true", help="do not overwrite entries that dhtd has")
    parser.add_argument("--drop-field-ttls", action="store_true",
                        help="also copy hashes whose fields have TTLs; these fields then do not expire")
    parser.add_argument("--max-value-bytes", type=int, default=1024 * 1024, metavar="BYTES",
                        help="leave out keys with a larger value or element; as the option of dhtd (default: %(default)s)")
    options = parser.parse_args()
    try:
        source, target = connect(options.source, "SOURCE_PASSWORD"), connect(options.target, "DHT_TOKEN")
    except ValueError as error:
        parser.error(str(error))
    if database_of(source) and database_of(target) is None:
        parser.error(f"nothing was copied: the target names no database. End its URL with /{database_of(source)} for the "
                     "same database, or with /0 to add the keys to database 0")
    copier = Copier(source, target, options.max_value_bytes, options.keep_existing, options.drop_field_ttls)
    try:
        with errors_of("Redis"):
            has_shards = is_cluster(source)
        if has_shards:
            copier.run_on_cluster(options.source)
        else:
            copier.run()
    except (CopyError, KeyboardInterrupt) as error:
        sys.exit(f"Stopped by {str(error) or 'a signal'}\nThe copied entries stay in dhtd. The copy may be repeated.")
    finally:
        copier.print_counts()
    return 3 if copier.left_out else 0


if __name__ == "__main__":
    sys.exit(main())
