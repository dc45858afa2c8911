"""The drills of incidents.md. An operator types only the commands of the manual."""
import contextlib
import fcntl
import json
import os
import pathlib
import pty
import random
import re
import struct
import subprocess
import termios
import threading
import unittest
from unittest import mock

from harness import PATIENCE, wait_for
from harness.resp import error_code
from tool_case import BACKUP_SHRANK, DHT, DHTD, NO, REFUSED, ToolTest, address

MANUAL = pathlib.Path(__file__).resolve().parents[2] / "libdht/doc"
PAGES = "".join((MANUAL / name).read_text(encoding="utf-8") for name in ("runbooks/incidents.md", "guide/backup.md"))


class IncidentTest(ToolTest):

    def start(self, *options, count=3):
        tokens, secret = self.directory / "tokens", self.directory / "secret"
        subprocess.run([DHTD, "make-secret", secret], check=True)
        roles = {"admin": ["operate"], "web": ["write"], "batch": ["write"], "shop": ["operate", "shop:"]}
        self.tokens = {name: subprocess.check_output([DHTD, "make-token", tokens, name, *role], text=True).strip()
                       for name, role in roles.items()}
        self.enterContext(mock.patch.dict(os.environ, DHT_TOKEN=self.tokens["admin"]))
        self.nodes = []
        for number in range(count):
            own = [option.format(self.directory / str(number)) for option in options]
            with mock.patch.dict(os.environ, SYNC_DELAY_FILE=str(self.directory / f"delay-{number}")):
                self.nodes.append(self.node(f"--tokens={tokens}", f"--cluster-secret-file={secret}", *own,
                                            join=self.nodes[0] if self.nodes else None))
        self.dht(self.nodes[0], "status", "--wait=healthy", f"--members={count}")

    def client(self, token, node=0):
        return self.enterContext(self.nodes[node].redis(token=self.tokens[token]))

    def type(self, command, code=0, **variables):
        """Runs a command of the manual. Returns what it prints."""
        self.assertRegex(PAGES, rf"(?m)^{re.escape(command)}( +#.*)?$")
        script = f'ssh() {{ cat {self.directory}/node-$(echo $1 | tr abc 012 | tr -d root@).log; }}; {command}'
        environment = {**os.environ, "DHT_SERVER": ",".join(map(address, self.nodes)), **variables,
                       "PATH": f"{os.path.dirname(DHT)}:{os.environ['PATH']}"}
        done = subprocess.run(["sh", "-c", script], env=environment, cwd=self.directory, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=PATIENCE)
        self.assertEqual(done.returncode, code, done.stdout)
        return done.stdout

    def make_load(self, connection, key_of):
        """Sends pipelines of GET until the test ends, or the node closes the connection."""
        has_ended = threading.Event()

        def run():
            with contextlib.suppress(OSError):
                while not has_ended.wait(0.02):
                    connection.pipeline(("GET", key_of(i)) for i in range(100))

        thread = threading.Thread(target=run)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(has_ended.set)
        return thread

    def test_find_the_key_and_the_token_behind_a_hot_spot(self):
        self.start()
        web, batch = self.client("web"), self.client("batch", node=2)
        batch.call("CLIENT", "SETNAME", "importer")
        web.call("SET", "shop:catalog", "x" * 50_000)
        self.make_load(web, lambda _: f"session:{random.randrange(1_000_000)}")
        culprit = self.make_load(
            batch, lambda i: "shop:price\x1b[2J" if i % 25 == 0 else f"user:{random.randrange(1_000_000)}")
        shown = r"HOT KEYS.*\n.* shop:price\\x1b\[2J +batch at 127.0.0.1 importer\n(?s:.*)TOKENS\n.* (web|batch)\n"
        top = wait_for("the hot key is shown", lambda: re.search(shown, self.type("dht top --once"))).string
        self.assertRegex(top, r"48.8 KiB +shop:catalog")
        self.assertIn("session:", top)

        connections = self.type("dht clients --match batch")
        self.type('dht clients --kill "$ID"', ID=re.search(r"^(node-2/\d+) .* importer ", connections, re.M)[1])
        culprit.join(PATIENCE)
        self.assertFalse(culprit.is_alive())
        self.servers.wait_for_log(
            self.nodes[0], re.compile('audit: closing the connection .* token "admin" at 127.0.0.1 is done'))
        self.dht(self.nodes[1], "clients", "--kill=node-2/999999", code=NO)
        self.assertNotIn("shop:price", "".join(node.log() for node in self.nodes))

        with mock.patch.dict(os.environ, DHT_TOKEN=self.tokens["shop"]):
            self.assertNotIn(b"session:", self.dht(self.nodes[1], "top", "--once", "--json"))
        with mock.patch.dict(os.environ, DHT_TOKEN=self.tokens["web"]):
            for command in ("top", "slow", "clients"):
                self.dht(self.nodes[1], command, code=REFUSED, says="role operate")
        self.check_live_screen()

    def check_live_screen(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        fcntl.ioctl(terminal, termios.TIOCSWINSZ, struct.pack("4H", 20, 60, 0, 0))
        process = self.enterContext(subprocess.Popen([DHT, "top", "--server", address(self.nodes[0])], stdout=terminal))
        self.addCleanup(process.kill)
        os.close(terminal)
        self.nodes[2].kill()
        shown = b""
        while not (frame := re.search(rb'\x1b\[H((?:(?!\x1b\[H).)*Without "node-2".*?)\x1b\[J', shown, re.S)):
            shown += os.read(screen, 4096)
        lines = re.sub(r"\x1b\[(K|1m|m)", "", frame[1].decode()).splitlines()
        self.assertLess(len(lines), 20)
        self.assertLessEqual(max(map(len, lines)), 60)
        self.assertNotIn("\x1b", "".join(lines))
        self.assertIn("CLIENTS", "".join(lines))

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_find_why_requests_were_slow(self):
        # A sanitizer wants to be the first library.
        options = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
        self.enterContext(mock.patch.dict(os.environ, LD_PRELOAD=os.environ["SLOW_SYNC"], ASAN_OPTIONS=options))
        self.start("--data-dir={}", "--replicas=2")
        where = self.json(self.nodes[0], "where", "order:1")
        primary, backup = int(where["primary"][-1]), int(where["backups"][0][-1])
        web = self.client("web", node=3 - primary - backup)

        def check_cause(column, operation):
            title, *rows = (re.split(r"  +", line) for line in self.type("dht slow --over 200ms").splitlines())
            row = next(dict(zip(title, row, strict=True)) for row in rows if row[-1] == "order:1")
            self.assertEqual((row["TOKEN"], row["OPERATION"]), ("web", operation))
            self.assertGreaterEqual(float(row[column].replace("-", "0")), 200, row)

        for member, column in ((primary, "DISK"), (backup, "BACKUP")):
            delay = self.directory / f"delay-{member}"
            delay.write_text("400", encoding="utf-8")
            self.assertEqual(web.call("SET", "order:1", "paid"), "OK")
            delay.unlink()
            check_cause(column, "redis set")
        slow_log = self.client("admin", node=3 - primary - backup).call("SLOWLOG", "GET", -1)
        self.assertIn([b"set", b"order:1"], [entry[3] for entry in slow_log])
        self.assertEqual(error_code(web.call("SLOWLOG", "GET")), "NOPERM")

        self.nodes[primary].kill()
        wait_for("the key is served", lambda: web.call("GET", "order:1") == b"paid")
        slowest = max(json.loads(self.dht(self.nodes[backup], "slow", "--json"))["requests"],
                      key=lambda request: request["failover_ms"])
        self.assertEqual((slowest["operation"], slowest["key"]), ("get", "order:1"))
        self.assertGreater(slowest["failover_ms"], 1000)
        self.assertIn("longer than 50 ms", self.type("dht slow --set-threshold 50ms"))

    def test_find_who_has_flushed_and_restore_one_prefix(self):
        self.start("--log-level=error", "--audit-prefix=order:")
        web = self.client("web")
        for i in range(50):
            web.call("MSET", f"order:{i}", i, f"cache:{i}", i)
        web.call("HSET", "order:totals", "sum", 7)
        archive = self.client("web")
        archive.pipeline([("SELECT", 2), ("SET", "order:old", "archived")])
        self.type("dht backup backups --keep 7 --members 3")
        self.assertEqual(self.client("batch", node=1).call("FLUSHALL"), "OK")
        self.dht(self.nodes[1], "del", "--prefix=cache:")
        web.call("SET", "order:7", "newer")
        self.type("dht backup backups --keep 7 --members 3", code=BACKUP_SHRANK)

        search = "for node in a b c; do ssh root@$node journalctl -u dhtd | grep -i 'audit: flush'; done"
        for line in ('FLUSHALL requested by token "batch" at 127.0.0.1 is done (deleted keys: 102)',
                     'flush of prefix "cache:" in database 0 requested by token "admin" at 127.0.0.1'):
            wait_for("the flush is logged", lambda line=line: line in self.nodes[1].log())
            self.assertIn(line, self.type(search, code=1))
        before, _ = self.type("tail -n1 backups/*.jsonl").split("\n\n")
        self.assertIn('"count":103', before)
        backup = re.search(r"backups/\S+", before)[0]
        plan = self.type('dht restore "$BACKUP" --prefix order: --dry-run', code=REFUSED, BACKUP=backup)
        self.assertEqual(plan.count("create\torder:"), 50)
        self.assertEqual(web.call("DBSIZE"), 1)
        self.type('dht restore "$BACKUP" --prefix order:', code=REFUSED, BACKUP=backup)
        self.assertEqual(web.call("MGET", "order:6", "order:7", "cache:6"), [b"6", b"newer", None])
        self.assertEqual((web.call("HGET", "order:totals", "sum"), web.call("DBSIZE")), (b"7", 51))
        self.assertEqual(archive.call("GET", "order:old"), b"archived")

        def audited_writes():
            return re.findall(r'audit: write of "order:.* by token "(.*?)"(.*)', self.nodes[0].log())

        wait_for("all writes are logged", lambda: len(audited_writes()) >= 103)
        self.assertTrue(all(rest.startswith(" at 127.0.0.1 ") for _, rest in audited_writes()), audited_writes())

    def test_changed_credentials_and_a_raise_have_audit_lines(self):
        self.start("--keep-protocol", count=1)
        founder, = self.nodes
        node = self.node(f"--tokens={self.directory}/tokens", f"--cluster-secret-file={self.directory}/secret",
                         join=founder)
        founder.stop()
        self.dht(node, "status", "--wait=healthy")
        self.dht(node, "raise-protocol")
        subprocess.run([DHTD, "make-token", self.directory / "tokens", "intern", "read", "docs/"], check=True,
                       stdout=subprocess.DEVNULL)
        for line in ('audit: raise-protocol requested by token "admin" at 127.0.0.1 is done',
                     'tokens: added "intern" (read, prefix docs/)'):
            wait_for(line, lambda line=line: line in node.log())
        request = ["curl", "-sf", "-u", "web:" + self.tokens["web"], f"{address(node)}/metrics"]
        self.assertIn('dhtd_token_requests_total{token="web"} 1\n', subprocess.check_output(request, text=True))


if __name__ == "__main__":
    unittest.main()
