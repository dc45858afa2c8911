"""`dht lock` and the processes of its command: descendants, terminals, descriptors and containers."""
import os
import pty
import select
import signal
import subprocess
import unittest

from harness import PATIENCE
from lock_case import ENDED_PROCESSES, KEY, LOST, TAKEN, WAITER, LockTest, is_running, status_of
from tool_case import DHT, address

IGNORES_SIGTERM = "trap '' TERM; echo $$; exec sleep 100"
IN_A_SCRIPT = ("sh", "-c", '"$@"; true', "script")


class Descendants(LockTest):

    def launch(self, node, *words, **options):
        """Starts a program that runs dht."""
        process = subprocess.Popen(words, env={**os.environ, "DHT_SERVER": address(node)}, cwd=self.directory,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        self.enterContext(process)
        self.addCleanup(process.kill)
        return process

    def require(self, *words):
        if subprocess.run(words, capture_output=True, check=False).returncode != 0:
            print(f"SKIPPED: {words[0]} needs root")
            self.skipTest("needs root")

    def test_the_lock_is_held_until_a_process_substitution_has_ended(self):
        node = self.node()
        script = "exec 3<&0; echo all > >(read line <&3; cat >archive)"
        holder = self.launch(node, DHT, "lock", KEY, "--", "bash", "-c", script)
        self.assertIn(b"Waiting up to 60 s for its processes", holder.stderr.readline())
        self.dht(node, "lock", KEY, "--timeout=0", "--", "true", code=TAKEN)
        self.end(holder, stdin=b"\n")
        self.assertEqual((self.directory / "archive").read_text(), "all\n")

    def test_a_daemon_is_ended_and_named_and_the_tool_fails(self):
        node = self.node()
        for own_code, code in ((0, ENDED_PROCESSES), (9, 9)):
            script = f"trap '' TERM; setsid sleep 100 & echo $!; exit {own_code}"
            holder, daemon = self.hold(node, script, "--linger=0.1", "--ttl=5", "--quiet")
            self.end(holder, code=code, says=f"told to end: {daemon} (")
            self.assertFalse(is_running(daemon))
            self.assertEqual(self.entries(node), set())

    def test_a_signal_ends_the_wait_for_a_daemon(self):
        holder, daemon = self.hold(self.node(), "trap '' TERM; setsid sleep 100 & echo $!", "--linger=1h", "--ttl=5")
        self.assertIn(f"{daemon} (sleep)".encode(), holder.stderr.readline())
        holder.terminate()
        self.end(holder, code=ENDED_PROCESSES)
        self.assertFalse(is_running(daemon))

    def test_a_process_that_may_not_be_signalled_is_named(self):
        without_kill = ("setpriv", "--bounding-set=-kill")
        as_nobody = ("setpriv", "--reuid=65534")
        self.require(*without_kill, *as_nobody, "true")
        node = self.node()
        holder = self.launch(node, *without_kill, DHT, "lock", KEY, "--ttl=5", "--", *as_nobody, "sh", "-c", WAITER)
        child = int(holder.stdout.readline())
        self.dht(node, "del", KEY)
        self.assertEqual(holder.wait(PATIENCE), LOST)
        self.end(holder, code=LOST, says=f"still run without the lock: {child} (sh, which dht may not signal)")

    def test_a_job_in_another_group_or_session_ends_before_the_next_holder_starts(self):
        node = self.node()
        for wrapper in (("timeout", "100"), ("setsid",), (DHT, "lock", "inner", "--ttl=1h", "--")):
            holder, job = self.hold(node, IGNORES_SIGTERM, "--ttl=3", wrapper=IN_A_SCRIPT + wrapper)
            holder.send_signal(signal.SIGSTOP)
            self.dht(node, "lock", KEY, "--", "test", "!", "-e", f"/proc/{job}")
            holder.send_signal(signal.SIGCONT)
            self.end(holder, code=LOST)

    def test_sigterm_reaches_another_session_and_the_lock_is_held_while_that_cleans_up(self):
        node = self.node()
        script = "trap 'read line; echo cleaned; exit' TERM; echo $$; while :; do sleep 0.1; done 2>/dev/null"
        holder, _ = self.hold(node, script, wrapper=(*IN_A_SCRIPT, "setsid"))
        holder.terminate()
        self.assertIn(b"Waiting", holder.stderr.readline())
        self.dht(node, "lock", KEY, "--timeout=0", "--", "true", code=TAKEN)
        self.assertEqual(self.end(holder, stdin=b"\n", code=128 + signal.SIGTERM), b"cleaned\n")

    def test_a_process_that_forks_and_exits_in_a_loop_is_killed(self):
        script = f"trap '' TERM; echo 0; [ -d {self.directory} ] && sh -c \"$0\" \"$0\" >/dev/null &"
        holder = self.begin(self.node(), "lock", KEY, "--linger=0", "--ttl=5", "--", "sh", "-c", script, script)
        self.assertEqual(holder.wait(PATIENCE), ENDED_PROCESSES)
        self.assertNotIn(b"could not be ended", holder.stderr.readline())

    def test_the_job_ends_if_the_whole_group_of_the_tool_is_killed(self):
        words = (DHT, "lock", KEY, "--ttl=3", "--", *IN_A_SCRIPT, "setsid", "sh", "-c", IGNORES_SIGTERM)
        node = self.node()
        holder = self.launch(node, *words, start_new_session=True)
        job = int(holder.stdout.readline())
        os.killpg(holder.pid, signal.SIGKILL)
        self.dht(node, "lock", KEY, "--", "test", "!", "-e", f"/proc/{job}")

    def test_the_death_of_the_supervisor_ends_the_job_but_no_earlier_child_of_the_tool(self):
        script = 'exec 3<&0; cat <&3 >/dev/null & echo $!; exec "$@"'
        holder = self.launch(self.node(), "sh", "-c", script, "caller", DHT, "lock", KEY, "--", "sh", "-c",
                             "setsid sleep 100 & echo $! $PPID; wait")
        bystander = int(holder.stdout.readline())
        job, supervisor = map(int, holder.stdout.readline().split())
        self.assertEqual(int(status_of(supervisor)[1]), holder.pid)
        os.kill(supervisor, signal.SIGKILL)
        self.assertEqual(holder.wait(PATIENCE), LOST)
        self.assertEqual((is_running(job), is_running(bystander)), (False, True))
        self.end(holder, code=LOST, says="supervisor")

    def test_the_command_gets_the_descriptors_of_the_caller_and_no_others(self):
        node = self.node()
        listings = [self.end(self.launch(node, "sh", "-c", f"{lock} ls /proc/self/fd 7</dev/null"))
                    for lock in ("", f"{DHT} lock {KEY} --")]
        self.assertEqual(listings[1], listings[0])

    def test_process_1_reaps_and_ends_orphans_with_its_own_proc_and_with_that_of_the_host(self):
        container = ("unshare", "--pid", "--kill-child")
        self.require(*container, "--mount-proc", "true")
        node = self.node()
        for proc in (["--mount-proc"], []):
            lock = (*container, *proc, DHT, "lock", KEY, "--ttl=1h")
            self.end(self.launch(node, *lock, "--", "sh", "-c", "(true &); sleep 0.1"))
            holder = self.launch(node, *lock, "--linger=0.5", "--", "sh", "-c", "sleep 1000 &")
            self.end(holder, code=ENDED_PROCESSES, says="told to end")


class Terminal(LockTest):

    def run_script(self, command, then="", start=""):
        """Runs a script under a shell with job control, as a user does."""
        self.screen, terminal = pty.openpty()
        self.shown = b""
        self.addCleanup(os.close, terminal)
        script = self.directory / "script"
        script.write_text(f"{start} {DHT} -s {address(self.node())} lock {KEY} -- {command}\n{then}\n")
        words = ["bash", "-mc", f"trap : INT; trap 'echo ended with $?' EXIT; bash {script}"]
        self.enterContext(subprocess.Popen(words, preexec_fn=lambda: os.login_tty(terminal)))
        self.addCleanup(os.close, self.screen)

    def expect(self, text, after=b""):
        os.write(self.screen, after)
        while text not in self.shown and select.select([self.screen], [], [], PATIENCE)[0]:
            self.shown += os.read(self.screen, 4096)
        self.assertIn(text, self.shown)

    def test_the_command_and_then_the_script_read_the_terminal(self):
        self.run_script("timeout --foreground 100 sh -c 'read a; echo got $a'", "read b; echo got $b")
        self.expect(b"got one\r\ngot two", after=b"one\ntwo\n")

    def test_ctrl_c_ends_the_script(self):
        self.run_script("sh -c 'read a; echo got $a; exec sleep 100'", "echo continued")
        self.expect(b"got one", after=b"one\n")
        self.expect(b"ended with", after=b"\x03")
        self.assertNotIn(b"continued", self.shown)

    def test_ctrl_c_during_the_wait_for_other_processes_ends_the_script(self):
        self.run_script("sh -c 'env --default-signal sleep 100 &'", "echo continued")
        self.expect(b"Waiting")
        self.expect(b"ended with", after=b"\x03")
        self.assertNotIn(b"continued", self.shown)

    def test_ctrl_c_reaches_a_command_that_has_left_the_group(self):
        self.run_script("timeout 1000 sh -c 'echo ready; exec sleep 1000'")
        self.expect(b"ready")
        self.expect(b"ended with", after=b"\x03")

    def test_ctrl_z_has_no_effect(self):
        self.run_script("sh -c 'echo ready; read a; echo got $a'", start="exec")
        self.expect(b"ready")
        self.expect(b"^Z", after=b"\x1a")
        self.expect(b"got one\r\nended with 0", after=b"one\n")


unittest.main()
