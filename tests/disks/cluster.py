"""A cluster with the files of `dhtd make-cluster`, under a checked load."""
import os
import random
import subprocess
import time

from harness import require
from harness.nodes import Servers
from harness.site import Site
from harness.workers import Workers
from load import Load, check_read, encode, random_value, results_of, write_line

# The lease must not end by accident on a busy machine. The scrub finds the damage that no read meets.
NODE_OPTIONS = ("--threads=1", "--cache=16M", "--partitions=16", "--lease=3000", "--scrub-interval=5")
PAUSE_S = 0.5


def was_replaced(node):
    return (node.data_directory / "replaced").exists()


def has_old_files(node):
    return any(node.data_directory.glob("set-aside*"))


class Cluster(Servers):

    def __init__(self, dhtd, dht, logs):
        super().__init__(dhtd, logs=logs, patience=180)
        self._dht = dht
        self._operator = self.directory / "site" / "operator"
        self._values = {}
        self._workers = Workers()
        self._load = Load(self.all)
        self.callback(self._load.close)
        self.callback(self._workers.stop)

    def start(self, *options, count=3):
        """Returns the nodes. Each has entries in a table file and in its log."""
        Site(self, count).add_nodes(*NODE_OPTIONS, *options)
        self.start_stopped()
        self.wait_until_whole()
        self.write({f"key-{number}": random_value(200) for number in range(1000)})
        self.kill(self.all)
        self.start_stopped()  # a start turns the log into a table file
        self.wait_until_whole()
        self._workers.repeat(0.1, self._load.step)
        self.write({f"key-{number}": random_value(40) if number % 5 else None
                    for number in random.sample(range(1000), 300)})
        self.wait_for_writes()
        return self.all

    def start_stopped(self):
        for node in self.all:
            if not node.must_run:
                node.start()

    def kill(self, nodes):
        """All get the signal before the first has ended, as in a power cut."""
        self.check()
        for node in nodes:
            node.must_run = False
            node.process.kill()
        for node in nodes:
            node.process.wait()

    def write(self, values):
        self._apply([write_line(*entry) for entry in values.items()])
        self._values |= values

    def check(self):
        super().check()
        require(not self._workers.errors, "".join(self._workers.errors))

    def wait_for(self, what, condition, pause=PAUSE_S):
        return super().wait_for(what, condition, pause)

    def keep(self, what, condition, seconds):
        """Gives the nodes time for a mistake. A slow machine cannot make this fail."""
        for _ in range(int(seconds / PAUSE_S)):
            time.sleep(PAUSE_S)
            self.check()
            require(condition(), f"no longer true: {what}")

    def wait_for_writes(self):
        wanted = self._load.acknowledged + 5
        self.wait_for("clients go on", lambda: self._load.acknowledged >= wanted)

    def wait_for_fault(self, asked, text):
        self.wait_for(f"the status says '{text}'",
                      lambda: any(text in fault["message"] for fault in asked.status().get("copy_faults", ())))

    def wait_until_whole(self):
        def is_whole(node):
            status = node.status()
            require("possible_loss" not in status, f"{node} reports: {status.get('possible_loss')}")
            return (status.get("ready") and status["has_statistics"] and not status["copy_faults"]
                    and status["replicas"] == 3 and len(status["voters"]) >= 3 and node.is_safe_with(self.all))

        self.wait_for("all entries have three copies, and no old files are left",
                      lambda: not any(map(has_old_files, self.all)) and all(map(is_whole, self.all)), pause=1)

    def finish(self):
        """Requires three equal copies with all acknowledged writes. No command runs before the copies are back."""
        self.wait_until_whole()
        self.wait_for_writes()
        self._workers.stop()
        allowed = {key: {value} for key, value in self._values.items()} | self._load.allowed
        for key, result in self._apply([{"op": "get", "key": key} for key in allowed]).items():
            check_read(key, result, allowed[key])
        variables = {"DHT_SERVER": self.all[0].address, "DHT_TOKEN": self.all[0].access["token"],
                     "DHT_TLS_AUTHORITY": str(self._operator / "authority.pem")}
        done = subprocess.run([self._dht, "verify", f"--timeout={self.patience}"], env=os.environ | variables,
                              capture_output=True, text=True, timeout=2 * self.patience, check=False)
        require(done.returncode == 0, f"dht verify: {done.stdout}{done.stderr}")

    def _apply(self, lines):
        """Repeats the lines that fail. Returns the result for each key."""
        results = {}

        def send_rest():
            rest = [line for line in lines if not results.get(line["key"])]
            answer = random.choice(self.running).request("POST", "/batch", encode(rest), excused=OSError)
            results.update(zip((line["key"] for line in rest), results_of(answer, len(rest)), strict=True))
            return all(results.values())

        self.wait_for("all lines of a batch succeed", send_rest)
        return results
