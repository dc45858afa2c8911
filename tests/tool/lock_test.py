"""`dht lock`: exclusion, exit codes, signals, and a holder or a node that fails."""
import os
import pathlib
import pty
import select
import signal
import subprocess
import time
import unittest

from harness import PATIENCE
from tool_case import DHT, NOWHERE, REFUSED, UNAVAILABLE, ToolTest, address

TAKEN, LOST = 75, 76
KEY = "lock:runs"  # the key of the example's dht::Lock
# Runs until its input has a line.
WAITER = "echo $$; read line"
# Only SIGKILL ends the shell and its child.
STUBBORN = "trap '' TERM; sleep 100 & trap 'echo terminated' TERM; echo $!; while :; do wait; done"


def is_running(pid):
    try:
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2][0] not in "ZX"
    except OSError:
        return False


class Lock(ToolTest):

    def hold(self, node, script, *options):
        """Returns dht's process, and the number that the script prints first."""
        holder = self.begin(node, "lock", KEY, *options, "--", "sh", "-c", script)
        return holder, int(holder.stdout.readline())

    def await_end(self, pid):
        self.servers.wait_for("the process has ended", lambda: not is_running(pid))

    def version(self, node):
        return int(self.json(node, "get", KEY)["version"])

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

    def test_no_process_of_the_group_outlives_the_lock(self):
        holder, child = self.hold(self.node(), "trap '' TERM; sleep 100 & echo $!", "--ttl=5")
        self.end(holder)
        self.await_end(child)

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

    def test_the_command_can_read_the_terminal_and_gives_it_back(self):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        command = "sh -c 'read a; kill -STOP $$; echo got $a'"
        script = f"{DHT} -s {address(self.node())} lock k -- {command}; read b; echo got $b"
        shell = self.enterContext(subprocess.Popen(["sh", "-c", script], preexec_fn=lambda: os.login_tty(terminal)))
        self.addCleanup(shell.kill)
        os.write(screen, b"one\ntwo\n")
        shown = b""
        while b"got two" not in shown and select.select([screen], [], [], PATIENCE)[0]:
            shown += os.read(screen, 4096)
        self.assertIn(b"got one\r\ngot two", shown)


unittest.main()
