"""`dht lock`: exclusion, exit codes, signals, and a holder or a node that fails."""
import os
import pathlib
import re
import signal
import subprocess
import time
import unittest

from harness import PATIENCE
from lock_case import KEY, LOST, TAKEN, WAITER, LockTest, is_running
from tool_case import BAD_USAGE, DHT, NOWHERE, REFUSED, UNAVAILABLE, address

GUIDE = pathlib.Path(__file__).resolve().parents[2] / "libdht/doc/guide/promises.md"
# Only SIGKILL ends the shell and its child.
STUBBORN = "trap '' TERM; sleep 100 & trap 'echo terminated' TERM; echo $!; while :; do wait; done"


class Lock(LockTest):

    def test_the_command_gets_its_arguments_and_gives_its_exit_code(self):
        node = self.node()
        words = ["[a,b]", "", "--", "-hq", "++", "--help"]
        self.assertEqual(self.dht(node, "lock", KEY, "--", "printf", "%s\\n", *words).decode().splitlines(), words)
        for command, code in ((["sh", "-c", "exit 42"], 42), (["sh", "-c", "kill -9 $$"], 137),
                              (["no-such-program"], 127), (["/dev/null"], 126)):
            self.dht(node, "lock", KEY, "--", *command, code=code)
            self.assertEqual(self.entries(node), set())
        self.assertEqual(node.request("PUT", "/kv/hash?field=a", "b").status, 201)
        self.dht(node, "lock", "hash", "--", "true", code=REFUSED, says="has a collection")
        self.dht(NOWHERE, "lock", KEY, "--", "true", code=UNAVAILABLE, says="was not started")

    def test_no_word_of_a_command_is_an_option_of_dht(self):
        node = self.node()
        for words in ("--version", "--help", "-h", "-hl", "--man", "--bash-completion", "-q", "--ttl 5", "-s", "-- x"):
            with self.subTest(words):
                refused = self.dht(node, "lock", KEY, "--ttl", "9", "echo", *words.split(), code=BAD_USAGE,
                                   says="dht lock KEY -- echo ...")
                self.assertEqual(refused, b"")
                printed = self.dht(node, "lock", KEY, "--", "printf", "%s ", *words.split())
                self.assertEqual(printed.decode(), f"{words} ")
        self.dht(node, "lock", "--tll", "9", KEY, "--", "true", code=BAD_USAGE, says="Did you mean '--ttl'")

    def test_holders_take_turns_with_growing_fencing_tokens(self):
        node, log = self.node(), self.directory / "turns"
        script = f"echo $DHT_FENCING_TOKEN >>{log}; sleep 0.05; echo $DHT_FENCING_TOKEN >>{log}"
        for holder in [self.begin(node, "lock", "a//b?", "--db", "2", "--", "sh", "-c", script) for _ in range(6)]:
            self.end(holder)
        tokens = [int(line) for line in log.read_text().split()]
        self.assertEqual((tokens, len(set(tokens))), (sorted(tokens), 6))

    def test_a_holder_excludes_the_library_and_other_tools(self):
        node = self.node()
        holder, token = self.hold(node, "echo $DHT_FENCING_TOKEN; read line")
        example = [os.environ["CLIENT_EXAMPLE"], address(node)]
        library = self.enterContext(subprocess.Popen(example, stdout=subprocess.PIPE))
        self.addCleanup(library.kill)
        for timeout in ("0", "500ms"):
            self.dht(node, "lock", KEY, "--timeout", timeout, "--", "true", code=TAKEN, says=f":{holder.pid} ")
        self.assertEqual(self.begin(node, "-q", "lock", KEY, "--timeout=0", "--", "true").communicate(), (b"", b""))
        waiter = self.begin(node, "lock", KEY, "--", "true")
        self.assertIn(b"Waiting", waiter.stderr.readline())
        waiter.terminate()
        self.end(waiter, code=-signal.SIGTERM, says="was not started")
        self.assertIsNone(library.poll())
        self.end(holder, stdin=b"\n")
        self.assertGreater(int(self.end(library).split()[-1]), token)

    def test_signals_are_forwarded(self):
        node = self.node()
        for number in (signal.SIGTERM, signal.SIGUSR1):
            holder, _ = self.hold(node, f"trap 'exit 9' {number.value}; echo $$; while :; do sleep 0.1; done")
            holder.send_signal(number)
            self.end(holder, code=9)
            self.assertEqual(self.entries(node), set())

    def test_a_stopped_command_can_be_interrupted_and_the_tool_ends_by_the_signal(self):
        node = self.node()
        signal.signal(signal.SIGINT, signal.default_int_handler)  # a background job passes on an ignored SIGINT
        holder, child = self.hold(node, "echo $$; exec sleep 100")
        os.kill(child, signal.SIGSTOP)
        holder.send_signal(signal.SIGINT)
        self.end(holder, code=-signal.SIGINT)
        self.assertEqual(self.entries(node), set())

    def test_a_loss_after_the_last_renewal_is_reported(self):
        node = self.node()
        holder, _ = self.hold(node, WAITER, "--ttl=1h")
        self.dht(node, "del", KEY)
        self.end(holder, stdin=b"\n", code=LOST, says="perhaps too late")

    def test_the_command_of_a_paused_or_killed_holder_ends_before_the_lock(self):
        node = self.node()
        for number, code in ((signal.SIGSTOP, LOST), (signal.SIGKILL, -signal.SIGKILL)):
            holder, child = self.hold(node, STUBBORN, "--ttl=3")
            holder.send_signal(number)
            successor, _ = self.hold(node, WAITER)
            self.assertFalse(is_running(child))
            holder.send_signal(signal.SIGCONT)
            self.assertEqual(self.end(holder, code=code), b"terminated\n")
            self.assertIn(f":{successor.pid} ".encode(), self.dht(node, "get", KEY))
            self.end(successor, stdin=b"\n")

    def test_a_silent_node_does_not_delay_the_kill(self):
        node = self.node()
        holder, child = self.hold(node, STUBBORN, "--ttl=3")
        node.process.send_signal(signal.SIGSTOP)
        stopped = time.monotonic()
        self.await_end(child)
        self.assertLess(time.monotonic() - stopped, 3)
        node.process.send_signal(signal.SIGCONT)
        self.end(holder, code=LOST, says="The lock was lost")

    def test_only_another_value_takes_the_lock_away(self):
        node = self.node()
        holder, _ = self.hold(node, "echo $$; sleep 100", "--ttl=3")
        # A renewal whose answer is lost changes the version in the same way.
        changed = int(self.json(node, "expire", KEY, "3")["version"])
        self.servers.wait_for("the lock is renewed", lambda: self.version(node) > changed)
        self.dht(node, "put", KEY, "other")
        self.end(holder, code=LOST, says="overwritten")
        self.assertEqual(self.dht(node, "get", KEY), b"other")

    def test_the_old_copy_of_a_node_that_has_left_renews_nothing(self):
        _, b = self.cluster(2)
        holder, _ = self.hold(b, "echo $$; sleep 100", "--ttl=3")
        self.dht(b, "leave")
        self.end(holder, code=LOST)

    def test_the_lock_survives_the_failure_of_its_primary(self):
        nodes = self.cluster(3, "--lease=1000")
        self.dht(nodes[0], "put", KEY, "to find the primary")
        nodes.sort(key=lambda node: not node.get("/db"))
        self.dht(nodes[0], "del", KEY)
        holder, token = self.hold(",".join(map(address, nodes)), "echo $DHT_FENCING_TOKEN; read line")
        nodes[0].process.send_signal(signal.SIGSTOP)
        self.addCleanup(nodes[0].kill)
        self.servers.wait_for("the lock is renewed", lambda: self.version(nodes[1]) > token)
        self.end(holder, stdin=b"\n")
        self.assertEqual(self.entries(nodes[1]), set())

    def test_data_is_never_taken_for_a_held_lock_in_silence(self):
        node = self.node()
        for options, code, says in (([], REFUSED, "is not a lock"), (["--ttl=1h"], TAKEN, "has data or a lock")):
            self.dht(node, "put", KEY, "format=pdf", *options)
            self.dht(node, "-q", "lock", KEY, "--timeout=0", "--", "true", code=code, says=says)
            self.assertEqual(self.dht(node, "get", KEY), b"format=pdf")
        # The values of dht::Lock, without and with an owner, and of the tool.
        for value in ("0123456789abcdef", "anna 0123456789abcdef", "host:12 0123456789abcdef"):
            self.dht(node, "put", KEY, value, "--ttl=1h")
            skipper = self.begin(node, "-q", "lock", KEY, "--timeout=0", "--", "echo", "ran")
            self.assertEqual((skipper.communicate(), skipper.returncode), ((b"", b""), TAKEN))

    def test_hold_outlasts_a_failure_and_a_crash_but_does_not_prolong_a_longer_job(self):
        node = self.node()
        self.dht(node, "lock", "failed", "--hold=1h", "--", "false", code=1)
        holder, token = self.hold(node, "echo $DHT_FENCING_TOKEN; read line", "--hold=1h", "--ttl=1")
        self.servers.wait_for("the lock is renewed", lambda: self.version(node) > token)
        holder.kill()
        for key in ("failed", KEY):
            self.assertTrue(3000 < self.json(node, "get", key)["ttl"] < 3600)
        self.dht(node, "lock", "long", "--hold=100ms", "--ttl=1h", "--", "sleep", "0.2")
        self.dht(node, "get", "long", code=1)
        self.dht(node, "lock", "endless", "--hold=1e10", "--", "true", code=2, says="ten years")

    def test_a_write_that_is_applied_after_the_tool_has_given_up_does_not_hold_the_lock(self):
        nodes = self.cluster(2, "--lease=15000")
        self.dht(nodes[0], "put", KEY, "to find the primary")
        primary, backup = sorted(nodes, key=lambda node: not node.get("/db"))
        self.dht(primary, "del", KEY)
        backup.process.send_signal(signal.SIGSTOP)
        self.dht(primary, "lock", KEY, "--timeout=0.1", "--ttl=2", "--hold=1h", "--", "true", code=UNAVAILABLE)
        backup.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.dht(primary, "-q", "lock", KEY, "--timeout=60", "--", "echo", "ran"), b"ran\n")

    def test_hold_lets_a_job_run_through_an_outage(self):
        node = self.node()
        holder, job = self.hold(node, WAITER, "--hold=1h", "--ttl=3")
        control = self.begin(node, "lock", "control", "--ttl=3", "--", "sh", "-c", WAITER)
        control_job = int(control.stdout.readline())
        node.kill()
        self.await_end(control_job)
        self.assertEqual(control.wait(PATIENCE), LOST)
        self.assertTrue(is_running(job))
        self.end(holder, stdin=b"\n")


class Crontab(LockTest):
    """Runs the line of the guide, in which only the addresses are replaced."""

    def start_host(self, nodes):
        line, = re.findall(r"^    0 3 \* \* \* (.*)$", GUIDE.read_text(), re.MULTILINE)
        self.assertNotIn("%", line)  # cron would cut the line there
        line = re.sub(r"db1:\S+", ",".join(map(address, nodes)), line)
        path = f"{pathlib.Path(DHT).resolve().parent}:{self.directory}:{os.defpath}"
        host = subprocess.Popen(["sh", "-c", f"exec {line}"], env={**os.environ, "PATH": path},
                                stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.enterContext(host)
        self.addCleanup(host.kill)
        return host

    def result_of(self, host):
        return host.communicate(timeout=PATIENCE)[0], host.returncode

    def setUp(self):
        super().setUp()
        job = self.directory / "make-report"
        job.write_text("#!/bin/sh\necho ran\n")
        job.chmod(0o755)

    def test_a_short_job_runs_once_although_the_other_hosts_are_late(self):
        node = self.node()
        results = [self.result_of(self.start_host([node])) for _ in range(3)]
        self.assertEqual(results, [(b"ran\n", 0), (b"", TAKEN), (b"", TAKEN)])
        # A clock that is hours behind finds the lock held, and one that is hours ahead finds it free the next day.
        self.assertAlmostEqual(self.json(node, "get", "lock:report")["ttl"] / 3600, 12, delta=0.1)

    def test_the_job_runs_once_in_a_long_failover(self):
        nodes = self.cluster(3, "--lease=4000")
        self.dht(nodes[0], "put", "lock:report", "to find the primary")
        nodes.sort(key=lambda node: not node.get("/db"))
        self.dht(nodes[0], "del", "lock:report")
        nodes[0].kill()
        hosts = [self.start_host(nodes) for _ in range(3)]
        # This key has the same primary.
        self.dht(",".join(map(address, nodes)), "lock", "{lock:report}without hold", "--timeout=0", "--", "true")
        self.assertEqual(sorted(map(self.result_of, hosts)), [(b"", TAKEN), (b"", TAKEN), (b"ran\n", 0)])


unittest.main()
