"""Bits flip in the table files of real nodes, and the tests do what the status says. DHT_FLIPS is their number."""
import contextlib
import json
import os
import random
import unittest

from harness.resp import Connection
from harness.workers import repeating
from tool_case import NO, REFUSED, UNAVAILABLE, ToolTest, address


class DamageTest(ToolTest):

    def start_cluster(self, *options):
        self.random = random.Random(1)
        self.nodes = self.cluster(3, "--partitions=8", *options, on_disk=True)
        self.wait_until_healthy(self.nodes[0])
        self.values = {}
        self.write_all(self.nodes[0])

    def wait_until_healthy(self, node):
        self.dht(node, "status", "--wait=healthy", "--members=3")

    def write_all(self, node, database=0):
        """The values cannot be compressed, so they can be found in the files."""
        values = {f"key-{number}": self.random.randbytes(1000) for number in range(400)}
        with Connection(node.port) as redis:
            redis.call("SELECT", database)
            # A pipeline would be a transaction, so a bit could flip in an intent that the restarted node never reads.
            self.assertEqual({redis.call("SET", *entry) for entry in values.items()}, {"OK"})
        self.values[database] = values

    def read_all(self, node, database=0):
        with Connection(node.port) as redis:
            redis.call("SELECT", database)
            return dict(zip(self.values[database], redis.call("MGET", *self.values[database]), strict=True))

    def start_again(self, node, seed):
        """A start turns the log into a table file."""
        node.launch([*(word for word in node.process.args if not word.startswith("--join")), f"--join={address(seed)}"])
        self.servers.wait_for(f"{node} is ready", node.is_ready)
        self.servers.wait_for(f"{seed} has a leader", lambda: seed.status()["has_statistics"])

    def flip_bit(self, node, is_wanted):
        """Damages a value in a partition that `is_wanted`. Returns the key and the file."""
        for key, value in self.random.sample(list(self.values[0].items()), 100):
            if not is_wanted(json.loads(node.get(f"/dht/where?key={key}"))):
                continue
            for path in sorted((self.directory / node.name).glob("*.sst"), reverse=True):
                with contextlib.suppress(FileNotFoundError), path.open("r+b") as file:
                    if (offset := file.read().find(value[500:516])) >= 0:
                        file.seek(offset)
                        file.write(bytes([value[500] ^ 1 << self.random.randrange(8)]))
                        return key, path
        return None, None

    def damage(self, node, role, asked, is_last_copy=False):
        """Flips a bit where the node is the "primary" or one of the "backups". Returns the key if verify finds it."""
        def is_wanted(partition):
            return node.name in partition[role] and is_last_copy != bool(partition["backups"])

        def flip_and_verify():
            self.key, path = self.flip_bit(node, is_wanted)
            if not path:
                return False  # the node has not got its role back yet
            verify = self.begin(asked, "verify", "--json", "--timeout=90")
            output, errors = verify.communicate()
            self.assertTrue(output, errors)
            faults = json.loads(output)["copy_faults"]
            if not faults and not path.exists():
                return False  # a compaction had read the file before
            self.assertEqual([(fault["kind"], fault["node"]) for fault in faults], [("damaged", node.name)])
            self.assertEqual(verify.returncode, NO)
            return True

        self.servers.wait_for("a bit has flipped", flip_and_verify)
        return self.key

    def wait_for_advice(self, node, advice):
        self.servers.wait_for(advice, lambda: any(advice in fault["message"] for fault in node.status()["copy_faults"]))

    def salvage(self, victim, other):
        self.wait_for_advice(victim, "dht export --salvage")
        self.assertIsNone(victim.get("/dht/safe-to-stop"))
        file = self.directory / "salvaged"
        self.dht(other, "export", "--salvage", file, code=REFUSED, says="has no damaged file")
        self.dht(victim, "export", "--salvage", file, says="the file is partial")
        self.dht(victim, "export", "--salvage", file, code=REFUSED, says="Salvage into another file")
        victim.stop()
        self.servers.wait_for(f"{victim} is down",
                              lambda: any(member["state"] == "down" for member in other.status()["members"]))
        self.dht(other, "forget", victim.name, code=REFUSED, says="last current copy")
        self.dht(other, "forget", victim.name, "--force")
        self.dht(other, "import", file, "--if=newer", says="The file is partial")


class FlippedBits(DamageTest):

    @contextlib.contextmanager
    def load(self, node):
        """Every request must succeed, and every read must give the last value."""
        def step():
            key, counter = random.choice(list(self.values[0])), f"counter-{random.randrange(50)}"
            self.assertEqual(redis.call("GET", key), self.values[0][key])
            self.counters[counter] = self.counters.get(counter, 0) + 1
            self.assertEqual(redis.call("INCR", counter), self.counters[counter])

        with node.redis() as redis, repeating(step, pause=0.02):
            yield

    def test_damage_costs_no_value_and_no_request(self):
        self.start_cluster("--replicas=2")
        self.counters = {}
        for flip in range(int(os.environ.get("DHT_FLIPS", "1"))):
            victim, other = self.nodes[flip % 3], self.nodes[(flip + 1) % 3]
            with self.load(other):
                victim.stop()
                self.start_again(victim, other)
                self.wait_until_healthy(other)
                self.damage(victim, "backups" if flip % 2 else "primary", other)
                self.assertIn(f'Not healthy: "{victim}" has a damaged file.', self.dht(other, "status").decode())
                self.assertEqual(self.read_all(victim), self.values[0])
                self.wait_for_advice(other, "may be replaced now")
                self.assertTrue(victim.is_ready())
                self.assertEqual(self.json(other, "stop-next")["name"], victim.name)
                victim.stop()
                (self.directory / victim.name).rename(self.directory / f"damaged-{flip}")
                self.start_again(victim, other)
                self.wait_until_healthy(other)
                self.servers.wait_for("all members vote and have their share", self.is_at_rest)
        self.assertIn("Verifying", self.on_terminal(victim, "verify"))
        self.assertEqual(self.read_all(victim), self.values[0])

    def is_at_rest(self):
        status = self.nodes[0].status()
        copies = sorted(member["primary"] + member["backup"] for member in status["members"])
        return copies == [5, 5, 6] and len(status["voters"]) == 3 and all(
            node.get("/dht/safe-to-stop") for node in self.nodes)


class LastCopy(DamageTest):

    def test_only_a_salvage_leaves_the_unreadable_entries_out(self):
        self.start_cluster("--replicas=1")
        other, _, victim = self.nodes
        self.write_all(other, database=3)
        victim.stop()
        self.start_again(victim, other)
        key = self.damage(victim, "primary", other, is_last_copy=True)
        self.wait_for_advice(other, "dht export --salvage")
        commands = (("get", key), ("export", self.directory / "export"), ("backup", self.directory, "--timeout=15"))
        for process in [self.begin(other, *command) for command in commands]:
            self.end(process, UNAVAILABLE, "has a damaged file")
        self.salvage(victim, other)
        lost = {(database, name): value for database, values in self.values.items()
                for name, value in self.read_all(other, database).items() if value != values[name]}
        self.assertIn((0, key), lost)
        self.assertEqual(set(lost.values()), {None})
        self.assertLess(len(lost), 20)  # one block of the file

    def test_a_salvage_keeps_the_readable_part_of_a_large_collection(self):
        self.start_cluster("--replicas=1", "--max-value-bytes=65536")
        other = self.nodes[0]
        fields = {f"field-{number}".encode(): self.random.randbytes(1000) for number in range(2000)}
        with Connection(other.port) as redis:
            self.assertEqual({redis.call("HSET", "large", *field) for field in fields.items()}, {1})
        primary = json.loads(other.get("/dht/where?key=large"))["primary"]
        victim = next(node for node in self.nodes if node.name == primary)
        other = next(node for node in self.nodes if node is not victim)
        victim.stop()
        self.start_again(victim, other)
        # `damage` looks for these values, in the partition of the collection.
        self.values[0] = dict.fromkeys((f"{{large}}{number}" for number in range(100)), fields[b"field-1999"])
        self.damage(victim, "primary", other, is_last_copy=True)
        file = self.directory / "salvaged"
        self.dht(victim, "export", "--salvage", file, code=REFUSED, says="lacks elements of 'large'")
        empty = self.node()
        self.dht(empty, "import", file, "--partial")
        with Connection(empty.port) as redis:
            words = redis.call("HGETALL", "large")
        self.assertLess(set(zip(words[::2], words[1::2], strict=True)), set(fields.items()))
        self.assertGreater(len(words) // 2, 1800)


class OlderCopy(DamageTest):

    def test_a_salvage_replaces_the_values_of_an_older_copy(self):
        self.start_cluster("--replicas=2", "--return-patience=1000")
        other, absent, victim = self.nodes
        older = self.values[0]
        absent.stop()
        self.write_all(other)
        victim.kill()
        self.start_again(victim, other)
        key = self.damage(victim, "primary", other, is_last_copy=True)
        self.start_again(absent, other)
        self.servers.wait_for("the whole partitions have caught up",
                              lambda: other.status()["partitions"]["under_replicated"] <= 2)
        self.salvage(victim, other)
        lost = {name: value for name, value in self.read_all(other).items() if value != self.values[0][name]}
        self.assertIn(key, lost)
        self.assertEqual(lost, {name: older[name] for name in lost})
        self.assertLess(len(lost), 20)


unittest.main()
