"""dht export, backup, import and restore with collections on both sides of the value limit."""
import base64
import contextlib
import hashlib
import http.client
import http.server
import itertools
import json
import os
import threading
import unittest
from unittest import mock

from harness import HOST, PATIENCE, crc32c
from harness.resp import Connection
from tool_case import BAD_FILE, REFUSED, UNAVAILABLE, ToolTest

SMALL_VALUES = "--max-value-bytes=65536"


def fill(node, key, count, database=0, padding=0):
    """The key's first letter is the type: h, s or z."""
    command = {"h": "HSET", "s": "SADD", "z": "ZADD"}[key[0]]
    words = {"h": lambda i: (f"field-{i}", f"{i:0{padding}}"), "s": lambda i: (f"member-{i:0{padding}}",),
             "z": lambda i: (i % 977 / 4, f"member-{i}")}[key[0]]
    with Connection(node.port) as redis:
        redis.call("SELECT", database)
        for first in range(0, count, 500):
            part = range(first, min(count, first + 500))
            assert redis.call(command, key, *itertools.chain(*map(words, part))) == len(part)


def elements(node, key, database=0):
    with Connection(node.port) as redis:
        redis.call("SELECT", database)
        if key[0] == "s":
            return sorted(redis.call("SMEMBERS", key))
        words = redis.call("HGETALL", key) if key[0] == "h" else redis.call("ZRANGE", key, 0, -1, "WITHSCORES")
        return sorted(zip(words[::2], words[1::2], strict=True))


def call(node, *command):
    with Connection(node.port) as redis:
        return redis.call(*command)


def lines_of(export):
    return [json.loads(line) for line in export.splitlines()]


def with_trailer(lines, count):
    body = b"".join(lines)
    return body + b'{"count":%d,"crc32c":"%08x"}\n' % (count, crc32c(body))


def losing_first_answers(seen):
    """An exchange that loses the first answer to each slice, and adds the slice to `seen`."""
    def exchange(_, body, forward):
        answer, request = forward(), json.loads(body or "{}")
        if request.get("op") != "slice" or request["value64"] in seen:
            return answer
        seen.add(request["value64"])
        return 200, b'{"status":504,"error":"outcome_unknown","message":"Lost."}\n'

    return exchange


class SlicesTest(ToolTest):

    def setUp(self):
        super().setUp()
        self.file = self.directory / "export"
        self.a, self.b = self.node(SMALL_VALUES), self.node(SMALL_VALUES)

    def proxy(self, exchange):
        """`exchange(path, body, forward)` returns the status and the body of a POST. Other requests pass."""
        def handler_for(node):
            class Handler(http.server.BaseHTTPRequestHandler):
                def answer(self):
                    body = self.rfile.read(int(self.headers.get("Content-Length", 0)))

                    def forward():
                        with contextlib.closing(http.client.HTTPConnection(HOST, node.port)) as connection:
                            connection.request(self.command, self.path, body)
                            response = connection.getresponse()
                            try:
                                return response.status, response.read()
                            except http.client.IncompleteRead as broken:
                                return response.status, broken.partial

                    status, answer = exchange(self.path, body, forward) if self.command == "POST" else forward()
                    self.send_response(status)
                    self.end_headers()
                    self.wfile.write(answer)

                def log_message(self, *_):
                    pass

            Handler.do_GET = Handler.do_POST = Handler.answer
            return Handler

        def before(node):
            server = self.enterContext(http.server.ThreadingHTTPServer((HOST, 0), handler_for(node)))
            threading.Thread(target=server.serve_forever, args=(0.01,)).start()
            self.addCleanup(server.shutdown)
            return f"{HOST}:{server.server_port}"

        return before

    def export_of_three_slices(self):
        fill(self.a, "z", 9000)
        self.dht(self.a, "export", self.file)
        return self.file.read_bytes().splitlines(keepends=True)

    def test_collections_up_to_the_value_limit_keep_format_1(self):
        sizes = {"h-flat": 10, "h": 2000, "s": 2000, "z": 2000}
        for key, count in sizes.items():
            fill(self.a, key, count)
        call(self.a, "EXPIRE", "z", 1000)
        for options in ((), ("--plain",)):
            export = self.dht(self.a, "export", "-", *options)
            self.assertEqual([line.get("dht_export") for line in lines_of(export)], [1] + [None] * 5)
            call(self.b, "FLUSHALL")
            self.dht(self.b, "import", "-", stdin=export, says="Imported 4 of 4")
            for key in sizes:
                self.assertEqual(elements(self.b, key), elements(self.a, key))
            self.assertTrue(800 < call(self.b, "TTL", "z") <= 1000)
            self.assertNotEqual(call(self.b, "HSCAN", "h", 0)[0], b"0", "the hash is no tree")

    def test_larger_collections_go_in_slices(self):
        keys = ("h", "s", "z", "h-small")
        for key, count, padding in zip(keys, (5000, 3000, 9000, 1000), (500, 30, 0, 0), strict=True):
            fill(self.a, key, count, padding=padding)
        self.fill(self.a, 300)
        call(self.a, "EXPIRE", "h", 1000)
        for options, header in (((), 2), (("--plain",), 1)):
            export = self.dht(self.a, "export", "-", *options, says="304 entries")
            lines = lines_of(export)
            self.assertEqual(lines[0]["dht_export"], header)
            slices = [line for line in lines if "slice" in line]
            self.assertIn(2, [line.get("dht_export") for line in lines[:lines.index(slices[0])]])
            self.assertEqual(sorted(line["key"] for line in slices), list("hhhszzz"))
            self.assertLess(max(len(base64.b64decode(line["elements64"])) for line in slices), 1.01 * 2**20)
            call(self.b, "FLUSHALL")
            self.dht(self.b, "import", "-", "--dry-run", stdin=export, says="would create 304")
            self.dht(self.b, "import", "-", stdin=export, says="Imported 304 of 304")
            for key in keys:
                self.assertEqual(elements(self.b, key), elements(self.a, key))
            self.assertTrue(800 < call(self.b, "TTL", "h") <= 1000)
            self.assertEqual(call(self.b, "TTL", "z"), -1)
            self.dht(self.b, "import", "-", stdin=export, says="Imported 0 of 304")

    def test_a_flat_collection_that_was_loaded_counts_as_the_same(self):
        old = self.unraised_node()
        fill(old, "h", 2000)
        export = self.dht(old, "export", "-")
        self.dht(self.b, "import", "-", stdin=export, says="Imported 1 of 1")
        self.assertNotEqual(self.dht(self.b, "get", "h"), self.dht(old, "get", "h"))
        self.dht(self.b, "import", "-", stdin=export, says="The file's value is there for 1")
        self.export_of_three_slices()
        self.dht(old, "import", self.file, code=REFUSED, says="protocol version 7")
        self.assertEqual(call(old, "EXISTS", "z"), 0)

    def test_the_three_rules(self):
        call(self.b, "SET", "z", "older")
        self.export_of_three_slices()
        self.dht(self.b, "import", self.file, code=REFUSED, says="1 key has another entry")
        self.dht(self.b, "import", self.file, "--if=absent", says="Imported 0 of 1")
        self.assertEqual(call(self.b, "GET", "z"), b"older")
        self.dht(self.b, "import", self.file, "--if=newer", says="Imported 1 of 1")
        self.dht(self.b, "import", self.file, "--if=always", "--dry-run", says="write 1 again with the same value")
        call(self.b, "ZADD", "z", -1, "member-7")
        self.dht(self.b, "import", self.file, "--if=newer", code=REFUSED, says="1 key has another entry")
        self.assertEqual(call(self.b, "ZSCORE", "z", "member-7"), b"-1")
        self.dht(self.b, "import", self.file, "--if=always", says="Imported 1 of 1")
        self.assertEqual(elements(self.b, "z"), elements(self.a, "z"))

    def test_a_token_with_a_prefix_gets_its_collections_of_all_databases(self):
        own = (("z:own", 5000, 0), ("z:own", 6000, 3), ("z:own-small", 1000, 3))
        for key, count, database in (*own, ("z:other", 5000, 0)):
            fill(self.a, key, count, database)
        tokens = {"operate": "*", "observe": "z:own"}
        (self.directory / "tokens").write_text(
            "".join(f"{role} {role} {prefix} {hashlib.sha256(role.encode() * 10).hexdigest()}\n"
                    for role, prefix in tokens.items()), encoding="utf-8")
        guarded = self.node(SMALL_VALUES, f"--tokens={self.directory / 'tokens'}")
        with mock.patch.dict(os.environ, DHT_TOKEN="operate" * 10):
            self.dht(guarded, "import", "-", stdin=self.dht(self.a, "export", "-"))
        for options in ((), ("--plain",)):
            with mock.patch.dict(os.environ, DHT_TOKEN="observe" * 10):
                export = self.dht(guarded, "export", "-", *options, says="3 entries")
            call(self.b, "FLUSHALL")
            self.dht(self.b, "import", "-", stdin=export, says="Imported 3 of 3")
            for key, _, database in own:
                self.assertEqual(elements(self.b, key, database), elements(self.a, key, database))

    def test_an_element_above_the_value_limit_is_refused(self):
        roomy = self.node()
        fill(roomy, "h", 20, padding=70000)
        self.dht(self.b, "import", "-", stdin=self.dht(roomy, "export", "-"), code=REFUSED, says="--max-value-bytes")
        self.assertEqual(call(self.b, "DBSIZE"), 0)

    def test_a_backup_beside_edits_has_one_instant(self):
        fill(self.a, "z", 30000)
        call(self.a, "SET", "moves", 0)
        has_ended = threading.Event()

        def move_members():
            with Connection(self.a.port) as redis:
                for i in itertools.takewhile(lambda _: not has_ended.is_set(), range(30000)):
                    redis.pipeline([("MULTI",), ("ZREM", "z", f"member-{i}"), ("ZADD", "z", -i - 1, f"moved-{i}"),
                                    ("INCR", "moves"), ("EXEC",)])

        mover = threading.Thread(target=move_members)
        mover.start()
        try:
            self.servers.wait_for("the edits have begun", lambda: call(self.a, "GET", "moves") != b"0")
            self.dht(self.a, "backup", self.directory / "backups")
        finally:
            has_ended.set()
            mover.join()
        self.dht(self.b, "restore", self.directory / "backups", says="Imported 2 of 2")
        moves = int(call(self.b, "GET", "moves"))
        self.assertEqual({name.decode() for name, _ in elements(self.b, "z")},
                         {f"moved-{i}" if i < moves else f"member-{i}" for i in range(30000)})

    def test_slices_are_checked_before_anything_is_written(self):
        header, one, two, three, _ = self.export_of_three_slices()
        other = b'{"key":"other","version":"1","value":""}\n'
        for lines, missing in (((two, three), 1), ((one, three), 2), ((one, three, two), 2), ((one, two), 3),
                               ((one, other, two, three), 2), ((one, two, two, three), 3)):
            for options in ((), ("--partial", "--no-checksum")):
                self.dht(self.b, "import", "-", *options, stdin=with_trailer((header, other, *lines), 2), code=BAD_FILE,
                         says=f"slice {missing} of the collection 'z' is missing")
        self.dht(self.b, "import", "-", "--no-checksum", stdin=header + one, code=BAD_FILE, says="slice 2")
        self.dht(self.b, "import", "-", stdin=one + two + three, code=BAD_FILE)
        self.assertEqual(call(self.b, "DBSIZE"), 0)

    def test_an_import_survives_a_lost_answer_to_each_slice(self):
        self.export_of_three_slices()
        for options in ((), ("--if=always",)):
            seen = set()
            node = self.proxy(losing_first_answers(seen))(self.b)
            self.dht(node, "import", self.file, *options, says="Imported 1 of 1")
            self.assertEqual(len(seen), 3)
            self.assertEqual(elements(self.b, "z"), elements(self.a, "z"))

    def test_a_lost_answer_doubles_no_slice_of_a_list(self):
        jobs = [f"{i:01000}".encode() for i in range(3000)]
        for first in range(0, len(jobs), 50):
            call(self.a, "RPUSH", "list", *jobs[first:first + 50])
        self.dht(self.a, "export", self.file)
        seen = set()
        self.dht(self.proxy(losing_first_answers(seen))(self.b), "import", self.file, says="Imported 1 of 1")
        self.assertGreater(len(seen), 2)
        self.assertEqual(call(self.b, "LRANGE", "list", 0, -1), jobs)

    def test_a_client_that_replaces_the_key_meanwhile_wins(self):
        self.export_of_three_slices()

        def replace_before_last(_, body, forward):
            if b'"last":true' in body:
                call(self.b, "SET", "z", "client")
            return forward()

        self.dht(self.proxy(replace_before_last)(self.b), "import", self.file, code=REFUSED, says="replaced while")
        self.assertEqual(call(self.b, "GET", "z"), b"client")

    def test_a_broken_off_import_is_named_and_can_be_repeated(self):
        self.export_of_three_slices()
        backups = self.directory / "backups"
        call(self.b, "SET", "other", 1)
        self.dht(self.b, "backup", backups)

        def fail_last(_, body, forward):
            return (503, b'{"error":"stopped","message":"Stopped."}') if b'"last":true' in body else forward()

        self.dht(self.proxy(fail_last)(self.b), "import", self.file, "--timeout=0.5", code=UNAVAILABLE,
                 says="The import is incomplete")
        self.assertEqual(self.b.request("GET", "/kv/z").status, 409)
        self.dht(self.b, "backup", backups, "--keep=1", code=REFUSED, says="'z' (incomplete)")
        self.assertEqual(sorted(path.suffix for path in backups.iterdir()), [".damaged", ".jsonl"])
        self.dht(self.a, "restore", backups, code=REFUSED, says="the newest backup is damaged")
        self.dht(self.a, "restore", next(backups.glob("*.damaged")), code=BAD_FILE, says="--partial")
        self.dht(self.b, "export", "-", "--plain", code=REFUSED, says="'z' (incomplete)")
        self.dht(self.b, "import", self.file, "--dry-run", says="would create 1")
        self.dht(self.b, "import", self.file, says="Imported 1 of 1")
        self.assertEqual(elements(self.b, "z"), elements(self.a, "z"))
        self.dht(self.b, "backup", backups, "--keep=2")
        self.assertEqual(sorted(path.suffix for path in backups.iterdir()), [".damaged", ".jsonl", ".jsonl"])

    def test_a_corrupt_tree_keeps_its_other_elements_and_the_old_export(self):
        def drop_page(_path, _body, forward):
            status, answer = forward()
            return status, b"".join(line for line in answer.splitlines(keepends=True) if b'.2","key"' not in line)

        fill(self.a, "h", 2000)
        self.dht(self.a, "export", self.file)
        sound = self.file.read_bytes()
        self.dht(self.proxy(drop_page)(self.a), "export", self.file, code=REFUSED, says="'h' (corrupt)")
        self.assertEqual(self.file.read_bytes(), sound)
        self.dht(self.b, "import", f"{self.file}.damaged", code=BAD_FILE, says="--partial")
        self.dht(self.b, "import", f"{self.file}.damaged", "--partial", says="lacks elements of 'h'")
        self.assertLess(set(elements(self.b, "h")), set(elements(self.a, "h")))
        self.assertGreater(call(self.b, "HLEN", "h"), 1800)

    def test_a_snapshot_without_pages_has_no_head(self):
        def like_release_0_8_0(path, body, forward):
            is_new = "pages" in path or b'"op":"load"' in body
            if path.startswith("/batch") and is_new:
                return 200, b'{"status":400,"error":"bad_request","message":"Unknown op."}\n'
            return (400, b'{"error":"bad_request","message":"Unknown parameter."}') if is_new else forward()

        fill(self.a, "h", 2000)
        export = self.dht(self.proxy(like_release_0_8_0)(self.a), "export", "-")
        self.dht(self.proxy(like_release_0_8_0)(self.b), "import", "-", stdin=export, says="Imported 1 of 1")
        self.assertEqual(elements(self.b, "h"), elements(self.a, "h"))
        fill(self.a, "z", 9000)
        # The exit code depends on whether the node has begun its answer when it meets the collection.
        failing = self.begin(self.proxy(like_release_0_8_0)(self.a), "export", self.file)
        self.assertIn(b"Use the dht of the node's release", failing.communicate(timeout=PATIENCE)[1])
        self.assertIn(failing.returncode, (UNAVAILABLE, REFUSED))
        self.assertFalse(self.file.exists())


if __name__ == "__main__":
    unittest.main()
