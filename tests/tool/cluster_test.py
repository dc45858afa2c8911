"""dht status, where, plan, join, leave, forget and stop-next."""
import json
import os
import re
import signal
import time
import unittest

from tool_case import NO, NOWHERE, REFUSED, UNAVAILABLE, ToolTest, address


def copies_in(node):
    return {(partition["partition"], name) for partition in json.loads(node.get("/dht/partitions"))["partitions"]
            for name in [partition["primary"], *partition["backups"]]}


class Cluster(ToolTest):

    def healthy(self, node):
        return self.json(node, "status", "--wait", "healthy")

    def test_status_waits_for_the_node_and_for_members(self):
        self.dht(NOWHERE, "status", "--wait", "healthy", "--timeout", "0", code=UNAVAILABLE, says="Cannot reach")
        waiting = self.begin(NOWHERE, "status", "--wait", "healthy", "--members", "2")
        a = self.node(port=int(NOWHERE.partition(":")[2]))
        self.dht(a, "status", "--wait", "healthy", "--members", "2", "--timeout", "0", code=UNAVAILABLE)
        b = self.node(join=a)
        self.assertRegex(self.end(waiting).decode(), rf"(?s)^Healthy.*\n{b.name} +{address(b)} +active +50.0%")
        self.dht(a, "put", "k", "v")
        primary, backup = (a, b) if a.get("/db") else (b, a)
        self.assertRegex(self.dht(a, "where", "k").decode(), rf"primary +{primary.name}.*\nbackup +{backup.name}")

    def test_a_move_shows_its_rate_and_remaining_time(self):
        a, b = (self.node("--move-rate", "100K", "--replicas", "1") for _ in range(2))
        self.fill(a, 1200, value_bytes=1000)
        self.assertRegex(self.on_terminal(b, "join", address(a)), r"Joining .* partitions, \S+ KiB/s, \d+ s left")
        leave = self.begin(b, "leave")
        estimate = re.compile(r"\nCopying: about \S+ KiB to go, \S+ KiB/s, \d+ s left\.\n")
        self.servers.wait_for("the status has an estimate", lambda: estimate.search(self.dht(a, "status").decode()))
        self.end(leave, says=" s left")
        self.assertNotIn("move", self.healthy(a))

    def test_a_plan_says_what_the_join_and_the_leave_then_move(self):
        a, b, _ = self.cluster(3, "--replicas=2")
        self.fill(a, 3200, value_bytes=1000)
        self.servers.wait_for("all entries are reported", lambda: sum(m["entries"] for m in a.status()["members"]) == 3200)
        self.healthy(a)
        self.assertEqual(self.json(a, "plan", "join", "--count", "5")["copies"], 80)
        for node, command, bar in ((self.node(), ["join", address(a)], "Joining"), (a, ["leave", b.name], "Leaving")):
            before = copies_in(a)
            plan = self.json(node, "plan", *command)
            self.assertEqual(copies_in(a), before)
            self.assertIn(bar, self.on_terminal(node, *command))
            self.healthy(a)
            self.assertEqual(plan["copies"], len(copies_in(a) - before))
            self.assertAlmostEqual(plan["bytes"] / (plan["copies"] * 50_000), 1, delta=0.2)
            self.servers.wait_for("all entries are reported", lambda: sum(m["entries"] for m in a.status()["members"]) == 3200)
        for name in (b.name, "", "[]"):
            self.dht(a, "leave", name, code=REFUSED, says="No member")
        self.dht(b, "recover", "--force")
        self.healthy(b)
        self.dht(b, "plan", "leave", code=REFUSED, says="No member would be left")
        self.dht(b, "join", NOWHERE, code=UNAVAILABLE)
        self.dht(b, "join", address(b), says="itself")
        self.dht(b, "leave", says="alone in its cluster already")

    def test_a_member_leaves_its_cluster_for_another_only_by_force(self):
        a, b = self.cluster(2)
        other = self.node()
        self.dht(b, "join", address(a))
        self.dht(b, "join", address(other), code=REFUSED, says="would leave its cluster of 2 members")
        self.assertEqual(len(b.status()["members"]), 2)
        self.dht(b, "join", address(other), "--force")
        self.assertEqual(b.status()["cluster"], other.status()["cluster"])

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_status_tells_how_near_the_loss_of_the_majority_is(self):
        a = self.node(f"--data-dir={self.directory}/a")
        b, c = (self.node(f"--data-dir={self.directory}/{name}", join=a) for name in "bc")
        self.servers.wait_for("three voters", lambda: len(a.status()["voters"]) == 3)
        c.kill()
        self.servers.wait_for("two voters", lambda: b"Voters: 2 of 3 answer, 2 needed." in self.dht(a, "status"))
        b.kill()
        # The leader can renew its own lease for a moment after the first lapse, so one answer must show both.
        self.servers.wait_for("no majority, and no advice to forget a member", lambda: (
            "reaches 2 of these voters: " in (status := self.status_text(a)) and "forget" not in status))

    def test_stop_next_names_each_member_once(self):
        nodes = self.cluster(3)
        # The start that a member reports can be late by a heartbeat.
        self.servers.wait_for("all have run for a lease", lambda: min(m["uptime_ms"] for m in nodes[0].status()["members"]) > 3000)
        command = ["stop-next", "--members", "3", "--started-before", str(time.time())]
        for _ in range(3):
            name = self.dht(nodes[-1], *command).decode().strip()
            (old,) = (node for node in nodes if node.name == name)
            nodes.remove(old)
            old.stop()
            self.dht(nodes[0], *command, "--timeout", "0", code=UNAVAILABLE)
            nodes.append(self.node(join=nodes[0]))
        self.assertEqual([node.name for node in nodes], ["node-3", "node-4", "node-5"])
        self.assertEqual(self.dht(nodes[0], *command, code=NO), b"")

    def test_stop_next_names_nobody_after_a_crash_that_the_cluster_has_not_noticed(self):
        a, _, c = self.cluster(3)
        self.healthy(a)
        c.process.send_signal(signal.SIGSTOP)
        self.dht(a, "stop-next", "--members", "3", "--timeout", "1", code=UNAVAILABLE)

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_forget_ends_when_the_copies_are_made(self):
        a, b, c = self.cluster(3, "--replicas=2", "--return-patience=1000", on_disk=True)
        self.servers.wait_for("all report their memory", lambda: all(m["memory_bytes"] for m in a.status()["members"]))
        self.dht(a, "forget", c.name, code=REFUSED)
        c.kill()
        self.servers.wait_for("the status says what to do", lambda: "waits for a restart." in self.status_text(a))
        self.dht(a, "leave", c.name, code=REFUSED, says="is down")
        self.assertIn("Copying", self.on_terminal(a, "forget", c.name))
        self.assertEqual(len(copies_in(a)), 2 * 64)

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_only_a_forced_forget_destroys_a_last_copy(self):
        a, _, c = self.cluster(3, "--replicas=1", on_disk=True)
        self.fill(a, 100)
        self.servers.wait_for("three voters", lambda: len(a.status()["voters"]) == 3)
        entries, lost = self.entries(a), c.get("/db").split()
        c.kill()
        self.servers.wait_for("c is down", lambda: "down" in [member["state"] for member in a.status()["members"]])
        self.dht(a, "forget", c.name, code=REFUSED, says="the last current copy")
        self.assertEqual(a.request("POST", f"/dht/forget?name={c.name}&force=false").refusal(), (409, "conflict"))
        self.assertIn(c.name, a.members())
        self.dht(a, "forget", c.name, "--force")
        self.assertEqual(self.entries(a), {entry for entry in entries if entry.split()[0] not in lost})

    def test_a_join_with_two_values_for_a_key_needs_force(self):
        member, joiner = self.node(), self.node()
        for node, key, value in ((joiner, "older", "joiner"), (member, "older", "member"), (member, "newer", "member"),
                                 (joiner, "newer", "joiner"), (joiner, "own", "joiner")):
            self.dht(node, "put", key, value)
        before = [self.entries(member), self.entries(joiner)]
        self.assertEqual(joiner.request("POST", "/dht/join", address(member)).refusal(), (409, "conflict"))
        self.dht(joiner, "join", address(member), code=REFUSED, says="different values")
        self.healthy(member)
        self.assertEqual([member.members(), joiner.members()], [[member.name], [joiner.name]])
        self.assertEqual([self.entries(member), self.entries(joiner)], before)
        self.dht(joiner, "join", address(member), "--force")
        self.assertEqual(self.entries(member), {b"older\tmember", b"newer\tjoiner", b"own\tjoiner"})

    def test_tables_without_a_conflict_merge(self):
        member, joiner = self.node(), self.node()
        for node in (member, joiner):
            self.dht(node, "put", "same", "1")
            self.dht(node, "put", node.name, "2")
        self.dht(joiner, "join", address(member))
        self.assertEqual(self.entries(member), {b"same\t1", b"node-0\t2", b"node-1\t2"})

    @unittest.skipUnless(os.environ["HAS_ROCKSDB"], "needs --data-dir")
    def test_leave_does_not_guess_which_of_two_members_with_one_name_is_meant(self):
        a, b, c = self.cluster(3, "--replicas=1", on_disk=True)

        def await_members(*expected):
            self.servers.wait_for(f"the members are {expected}", lambda: sorted(expected) == sorted(
                (member["name"], member["state"]) for member in a.status()["members"]))

        c.kill()
        await_members((a.name, "active"), (b.name, "active"), (c.name, "down"))
        b.kill()
        b.options = [option.replace(f"--name={b.name}", f"--name={c.name}") for option in b.options]
        b.start()
        await_members((a.name, "active"), (c.name, "active"), (c.name, "down"))
        c.start()
        await_members((a.name, "active"), (c.name, "active"), (c.name, "active"))
        self.healthy(a)
        for command in (["leave"], ["plan", "leave"]):
            self.dht(a, *command, c.name, code=REFUSED, says="both have the name")
        last = max(b, c, key=lambda node: node.status()["id"])
        self.dht(last, "leave")
        self.assertEqual(len(last.members()), 1)


unittest.main()
