"""GET /watch, dht watch --prefix, and exports of one instant."""
import base64
import json
import subprocess
import time
import unittest
import urllib.parse

from harness import PATIENCE, require, wait_for
from harness.workers import repeating
from tool_case import BAD_USAGE, DHTD, NOWHERE, REFUSED, ToolTest, address


def send(connection, *request):
    """Repeats a request that was not applied."""
    answer = wait_for(f"{request[:2]} is applied", lambda: (got := connection.request(*request)).status != 503 and got)
    require(answer.status < 300, f"{request[:2]} gets {answer}")


def put(node, key, value):
    send(node, "PUT", f"/kv/{key}", value)


def brief(events):
    return [(event["event"], event.get("key"), event.get("value"), event.get("cause")) for event in events]


class Events:
    """Reads lines of JSON from a response or a pipe."""

    def __init__(self, lines):
        self.lines = lines

    def until(self, **fields):
        """Returns the events up to the first one with these fields. Leaves out progress events before that one."""
        events = []
        give_up = time.monotonic() + PATIENCE
        while time.monotonic() < give_up and (line := self.lines.readline()):
            event = json.loads(line)
            if fields.items() <= event.items():
                return [*events, event]
            if event["event"] != "progress":
                events.append(event)
        raise AssertionError(f"no event with {fields} after {events[-10:]}")

    def listing(self):
        """Returns the events before the next synced event, and its token."""
        *events, synced = self.until(event="synced")
        return events, synced["token"]


class WatchTest(ToolTest):

    def request(self, node, prefix, start="", headers=None):
        path = f"/watch?prefix={urllib.parse.quote(prefix)}&values&from={start}"
        return self.enterContext(node.http().open(path, headers))

    def watch(self, *arguments, **options):
        response = self.request(*arguments, **options)
        if response.status != 200:
            self.fail(f"the watch gets {response.status}: {response.read()}")
        return Events(response)

    def synced_watch(self, *arguments, **options):
        watch = self.watch(*arguments, **options)
        watch.listing()
        return watch

    def assert_refused(self, response, status, says):
        self.assertEqual(response.status, status)
        self.assertIn(says, json.load(response)["message"])


class Stream(WatchTest):

    def test_the_listing_is_followed_by_each_change_with_its_cause(self):
        node = self.node()
        version = self.json(node, "put", "c/old", "1")["version"]
        put(node, "other", "1")
        watch = self.watch(node, "c/")
        self.assertEqual(watch.lines.getheader("Content-Type"), "application/x-ndjson; charset=utf-8")
        self.assertEqual(watch.listing()[0],
                         [{"event": "put", "key": "c/old", "version": version, "value": "1", "cause": "listing"}])
        put(node, "other", "2")
        put(node, "c/old", "2")
        self.dht(node, "add", "c/old", "5")
        self.dht(node, "del", "c/old")
        self.assertEqual(brief(watch.until(event="erase")),
                         [("put", "c/old", "2", "client"), ("put", "c/old", "7", "client"),
                          ("erase", "c/old", None, "client")])
        self.dht(node, "put", "c/short", "3", "--ttl", "0.2")
        self.assertEqual(brief(watch.until(event="erase")),
                         [("put", "c/short", "3", "client"), ("erase", "c/short", None, "expiry")])
        progress, = watch.until(event="progress")
        repeated, _ = self.watch(node, "c/", progress["token"]).listing()
        self.assertLessEqual({event.get("cause") for event in repeated}, {"client", "expiry"})

    def test_an_eviction_is_an_erase(self):
        cache = self.node("--max-memory=16M", "--when-full=evict")
        watch = self.synced_watch(cache, "c/")
        keys = {f"c/{number}" for number in range(100)}
        for key in keys:
            put(cache, key, "x" * 1000)
        with cache.http() as connection:
            for number in range(2000):
                send(connection, "PUT", f"/kv/other-{number}", bytes(20_000))
        erase = watch.until(event="erase")[-1]
        self.assertEqual(erase["cause"], "eviction")
        self.assertIn(erase["key"], keys)
        self.assertIsNone(cache.get(f"/kv/{erase['key']}"))

    def test_a_joining_node_brings_its_entries(self):
        member, joiner = self.node(), self.node()
        put(joiner, "c/brought", "1")
        watch = self.synced_watch(member, "c/")
        self.dht(joiner, "join", address(member))
        self.assertEqual(brief(watch.until(key="c/brought")), [("put", "c/brought", "1", "join")])

    def test_keys_and_values_may_be_any_bytes(self):
        node = self.node()
        key, value = b"\xff/\n", bytes(range(256))
        key64, value64 = base64.b64encode(key).decode(), base64.b64encode(value).decode()
        self.dht(node, "put", key, stdin=value)
        watch = self.watch(node, b"\xff")
        (listed,), _ = watch.listing()
        self.assertEqual((listed["key64"], listed["value64"]), (key64, value64))
        self.assertIn(listed | {"event": None, "cause": None},
                      [json.loads(line) | {"event": None, "cause": None}
                       for line in self.dht(node, "export", "--consistent", "--prefix", b"\xff", "-").splitlines()])
        self.dht(node, "del", key)
        self.assertEqual(watch.until(event="erase"), [{"event": "erase", "key64": key64, "cause": "client"}])
        self.dht(node, "put", key, b"a\tb\x1b")
        self.assertEqual(self.dht(node, "watch", "--prefix", b"\xff", "--count", "1"),
                         b"put\t\xff/\\x0a\ta\\x09b\\x1b\n")

    def test_a_bad_token_is_refused_with_the_cause(self):
        node = self.node()
        _, token = self.watch(node, "c/").listing()
        damaged = token[:20] + ("B" if token[20] == "A" else "A") + token[21:]
        for prefix, start, says in (("c/", token[:20], "has 20 characters"), ("c/", damaged, "is damaged"),
                                    ("d/", token, "another prefix")):
            self.assert_refused(self.request(node, prefix, start), 400, says)
            self.dht(node, "watch", "--prefix", prefix, f"--from={start}", code=BAD_USAGE, says=says)

    def test_dht_suggests_the_forgotten_option_prefix(self):
        self.dht(self.node(), "watch", "c/", "--count", "1", says="use --prefix")

    def test_a_prefix_has_at_most_1024_bytes(self):
        node = self.node()
        self.assert_refused(self.request(node, "p" * 1025), 400, "more than 1024 bytes")
        self.synced_watch(node, "p" * 1024)

    def test_the_token_of_another_cluster_gives_a_reset(self):
        ours, theirs = self.node(), self.node()
        put(ours, "c/a", "1")
        _, token = self.watch(theirs, "c/").listing()
        self.assertEqual(brief(self.watch(ours, "c/", token).listing()[0]),
                         [("reset", None, None, None), ("put", "c/a", "1", "listing")])
        self.assertEqual(self.dht(ours, "watch", "--prefix", "c/", f"--from={token}", "--count", "2"),
                         b"reset\nput\tc/a\t1\n")

    def test_an_outdated_token_gives_a_reset(self):
        node = self.node("--watch-history=1M")
        _, token = self.watch(node, "c/").listing()
        with node.http() as connection:
            for _ in range(200):
                send(connection, "PUT", "/kv/c/a", b"x" * 100_000)
        put(node, "c/a", "last")
        self.assertEqual(brief(self.watch(node, "c/", token).listing()[0]),
                         [("reset", None, None, None), ("put", "c/a", "last", "listing")])

    def test_server_sent_events_have_the_token_as_their_id(self):
        def messages(last_id):
            """Returns the id that a browser would have, and the data, of each message up to the synced event."""
            response = self.request(node, "c/", headers={"Accept": "text/event-stream", "Last-Event-ID": last_id})
            self.assertEqual(response.getheader("Content-Type"), "text/event-stream; charset=utf-8")
            received = []
            while not received or received[-1][1]["event"] != "synced":
                name, _, text = response.readline().decode().partition(": ")
                self.assertIn(name, ("retry", "id", "data", "\n"))
                if name == "id":
                    last_id = text.strip()
                elif name == "data" and json.loads(text)["event"] != "progress":
                    received.append((last_id, json.loads(text)))
            self.assertEqual(last_id, received[-1][1]["token"])
            return [(last_id, event["event"], event.get("cause")) for last_id, event in received]

        node = self.node()
        put(node, "c/a", "1")
        *listing, (token, _, _) = messages("")
        self.assertEqual(listing, [("listing", "put", "listing")])
        self.assertEqual(messages("listing")[:-1], [("listing", "reset", None), *listing])
        put(node, "c/a", "2")
        self.assertEqual([message[1:] for message in messages(token)[:-1]], [("put", "client")])

    def test_a_stopping_node_ends_its_streams(self):
        node = self.node()
        watch = self.synced_watch(node, "c/")
        begin = time.monotonic()
        node.stop()
        # A node that waited for the stream would need its limit of 60 s.
        self.assertLess(time.monotonic() - begin, 15)
        self.assertEqual([event["error"] for event in watch.until(event="error")], ["stopped"])

    def test_dht_prints_a_line_for_each_event(self):
        node = self.node()
        put(node, "c/a", "1")
        process = self.begin(node, "watch", "--prefix", "c/", "--count", "4")
        self.assertEqual(process.stdout.readline(), b"put\tc/a\t1\n")
        word, token = process.stdout.readline().decode().split()
        self.assertEqual(word, "synced")
        put(node, "c/a", "2")
        self.dht(node, "del", "c/a")
        changes = b"put\tc/a\t2\nerase\tc/a\tclient\n"
        self.assertEqual(self.end(process), changes)
        self.assertEqual(self.dht(node, "watch", "--prefix", "c/", f"--from={token}", "--count", "2"), changes)


class Cluster(WatchTest):

    def test_a_watch_resumes_on_another_node(self):
        a, b, c = self.cluster(3)
        keys = [f"c/{number}" for number in range(20)]
        for key in keys:
            put(a, key, "old")
        watch = self.watch(a, "c/")
        listing, token = watch.listing()
        self.assertCountEqual(brief(listing), [("put", key, "old", "listing") for key in keys])
        a.stop()
        with b.http() as connection:
            for key in keys:
                send(connection, "PUT", f"/kv/{key}", "new")
                send(connection, "DELETE", f"/kv/{key}")
        missed, _ = self.watch(c, "c/", token).listing()
        self.assertEqual(sorted(brief(missed), key=lambda event: event[1] or ""),
                         [event for key in sorted(keys)
                          for event in (("put", key, "new", "client"), ("erase", key, None, "client"))])

    def test_dht_resumes_when_its_node_restarts(self):
        nodes = a, _, c = self.cluster(3)
        watch = Events(self.begin(c, "watch", "--prefix", "c/", "--json", "--timeout", str(PATIENCE)).stdout)
        watch.listing()
        keys = [f"c/{number}" for number in range(20)]
        events = []

        def write(value):
            for key in keys:
                put(a, key, value)

        def read_until(value):
            while {event.get("key") for event in events if event.get("value") == value} != set(keys):
                events.extend(watch.until(value=value))

        write("before")
        read_until("before")
        c.stop()
        write("meanwhile")
        c.start()
        self.servers.wait_until_safe(nodes)
        write("after")
        read_until("after")
        changes = [event for event in events if event["event"] != "synced"]
        self.assertEqual({(event["event"], event.get("cause")) for event in changes}, {("put", "client")})
        for key in keys:
            # A resume may repeat changes.
            values = dict.fromkeys(event["value"] for event in changes if event["key"] == key)
            self.assertEqual(list(values), ["before", "meanwhile", "after"])


class Access(WatchTest):

    def setUp(self):
        super().setUp()
        self.tokens = self.directory / "tokens"
        for words in ("admin operate", "writer write", "reader read", "shop read shop/"):
            token = subprocess.check_output([DHTD, "make-token", self.tokens, *words.split()], stderr=subprocess.PIPE)
            (self.directory / words.split()[0]).write_bytes(token)
        secret = self.directory / "secret"
        subprocess.run([DHTD, "make-secret", secret], check=True)
        self.server = self.unraised_node(f"--tokens={self.tokens}", f"--cluster-secret-file={secret}",
                                         access={"token": (self.directory / "admin").read_text().strip()})
        self.server.access = {}

    def bearer(self, name):
        return {"Authorization": f"Bearer {(self.directory / name).read_text().strip()}"}

    def dht_as(self, name, *arguments, **expected):
        return self.dht(self.server, "--token-file", self.directory / name, *arguments, **expected)

    def protocol(self):
        return json.loads(self.dht_as("admin", "status", "--json"))["protocol"]

    def test_a_reader_watches_and_no_watch_or_export_raises_the_protocol(self):
        self.dht_as("writer", "put", "c/a", "1")
        for name in ("reader", "writer"):
            self.assertEqual(self.dht_as(name, "watch", "--prefix", "c/", "--count", "1"), b"put\tc/a\t1\n")
            self.dht_as(name, "raise-protocol", code=REFUSED, says="role operate")
            self.dht_as(name, "export", "--consistent", "-", code=REFUSED, says="role operate")
        self.dht_as("admin", "export", "--consistent", "-", says="1 entry")
        self.assertEqual(self.protocol(), 6)

    def test_the_prefix_of_a_token_narrows_the_watch(self):
        for key in ("salary", "shop/bread"):
            self.dht_as("writer", "put", key, "1")
        watch = self.watch(self.server, "s", headers=self.bearer("shop"))
        listing, token = watch.listing()
        self.assertEqual(brief(listing), [("put", "shop/bread", "1", "listing")])
        for key in ("salary", "shop/bread"):
            self.dht_as("writer", "put", key, "2")
        change = [("put", "shop/bread", "2", "client")]
        self.assertEqual(brief(watch.until(key="shop/bread")), change)
        self.assertEqual(brief(self.watch(self.server, "s", token, self.bearer("shop")).listing()[0]), change)
        self.assert_refused(self.request(self.server, "salary", headers=self.bearer("shop")), 403, "prefix")
        self.assertEqual(self.request(self.server, "shop/").status, 401)

    def test_a_revoked_token_ends_the_stream(self):
        revoked, kept = (self.synced_watch(self.server, "shop/", headers=self.bearer(name))
                         for name in ("shop", "reader"))
        process = self.begin(self.server, "--token-file", self.directory / "shop", "watch", "--prefix", "shop/")
        self.assertRegex(process.stdout.readline(), b"^synced\t")
        replacement = self.directory / "replacement"
        replacement.write_text("".join(line for line in self.tokens.read_text().splitlines(True) if "shop" not in line))
        replacement.chmod(0o600)
        replacement.replace(self.tokens)
        self.servers.wait_for("the node has read the tokens", lambda: self.server.request(
            "GET", "/kv/shop/bread", fields=self.bearer("shop")).status == 401)
        self.dht_as("writer", "put", "shop/bread", "1")
        self.assertEqual([event.get("error") for event in revoked.until(event="error")], ["unauthorized"])
        self.assertEqual(self.end(process, code=REFUSED, says="revoked"), b"")
        self.assertEqual(brief(kept.until(event="put")), [("put", "shop/bread", "1", "client")])


class ConsistentExport(ToolTest):
    ACCOUNTS = 8
    QUEUE_LENGTH = 50

    def transfer(self, connection, number):
        lines = (json.dumps({"op": "add", "key": f"{{{number % self.ACCOUNTS}}}{name}", "add": amount})
                 for name, amount in (("cash", -1), ("bank", 1)))
        send(connection, "POST", "/batch?atomic", "\n".join(lines))

    def advance_queue(self, connection, number):
        send(connection, "PUT", f"/kv/queue-{number}", "")
        if number >= self.QUEUE_LENGTH:
            send(connection, "DELETE", f"/kv/queue-{number - self.QUEUE_LENGTH}")

    def keep_writing(self, node, step):
        """Repeats `step` until the test ends. Returns a function that tells the number of completed steps."""
        count = 0
        connection = self.enterContext(node.http())

        def write():
            nonlocal count
            step(connection, count)
            count += 1

        self.enterContext(repeating(write, pause=0))
        return lambda: count

    def test_the_export_is_the_table_at_one_instant(self):
        a, b, c = self.cluster(3)
        file = self.directory / "export"
        self.fill(a, 3000)
        transfers, queued = self.keep_writing(a, self.transfer), self.keep_writing(b, self.advance_queue)
        self.servers.wait_for("the clients write", lambda: min(transfers(), queued()) > self.QUEUE_LENGTH)
        for node in (a, b, c):
            transfers_before, queued_before = transfers(), queued()
            self.dht(node, "export", "--consistent", file)
            header, *lines, _ = map(json.loads, file.read_text().splitlines())
            self.assertEqual(header["dht_export"], 1)
            entries = {line["key"]: line["value"] for line in lines}
            self.dht(NOWHERE, "import", "--check", file, says=f"{len(entries)} entries")
            self.assertEqual([entries.pop(f"key-{i}") for i in range(3000)], [f"{i:0100}" for i in range(3000)])

            cash, bank = ([int(entries.pop(f"{{{account}}}{name}")) for account in range(self.ACCOUNTS)]
                          for name in ("cash", "bank"))
            self.assertEqual([-amount for amount in cash], bank)
            self.assertEqual(bank, [len(range(account, sum(bank), self.ACCOUNTS)) for account in range(self.ACCOUNTS)])
            self.assertIn(sum(bank), range(transfers_before, transfers() + 2))

            queue = sorted(int(key.removeprefix("queue-")) for key in entries)
            self.assertEqual(queue, list(range(queue[0], queue[-1] + 1)))
            self.assertIn(len(queue), (self.QUEUE_LENGTH, self.QUEUE_LENGTH + 1))
            self.assertIn(queue[-1], range(queued_before - 1, queued() + 1))


unittest.main()
