"""Which table a restarted dhtd serves. Only real sockets tell a refused connection from silence."""
import http.server
import shutil
import signal
import threading
import unittest

from harness import HOST, free_ports
from harness.nodes import join_option
from tool_case import NODE_OPTIONS, REFUSED, ToolTest


class MemberFileTest(ToolTest):

    def joined(self, count, **settings):
        """Returns nodes without --join, whose cluster has one entry."""
        nodes = [self.node(**settings) for _ in range(count)]
        self.join(nodes)
        self.dht(nodes[0], "put", "key", "value")
        return nodes

    def join(self, nodes):
        for node in nodes[1:]:
            self.assertEqual(node.request("POST", "/dht/join", nodes[0].address).status, 200)
        self.servers.wait_until_safe(nodes)

    def first_read(self, node):
        self.servers.wait_until_listening(node.start())
        return node.request("GET", "/kv/key").status

    def test_plain_nodes_start_empty_again_and_again(self):
        nodes = self.joined(3)
        for ends in (("kill", "kill", "kill"), ("stop", "kill", "kill"), ("stop", "stop", "stop")):
            for node, end in zip(nodes, ends, strict=True):
                getattr(node, end)()
            self.assertEqual([self.first_read(node) for node in reversed(nodes)], [404] * 3)
            self.join(nodes)
            self.dht(nodes[0], "put", "key", "value")

    def test_a_restarted_member_waits_for_a_paused_one(self):
        a, b = self.joined(2)
        b.stop()
        a.process.send_signal(signal.SIGSTOP)
        self.servers.wait_for_log(b.start(), f"cannot tell whether a cluster exists at {a.address}")
        self.assertEqual(b.request("GET", "/kv/key").refusal(), (503, "no_cluster"))
        self.assertIn(str(b.state_home), b.status()["outage"])
        a.process.send_signal(signal.SIGCONT)
        self.servers.wait_for("b has joined", lambda: b.get("/kv/key") == b"value")

    def test_another_program_proves_that_no_table_is_there(self):
        a, b = self.joined(2)
        a.kill()
        b.kill()
        other = self.enterContext(http.server.HTTPServer((HOST, a.port), http.server.BaseHTTPRequestHandler))
        threading.Thread(target=other.serve_forever).start()
        self.addCleanup(other.shutdown)
        self.assertEqual(self.first_read(b), 404)

    def test_the_survivor_recovers_without_seeds(self):
        a, b, c = nodes = self.joined(3)
        a.kill()
        b.kill()
        a.start()
        b.start()
        self.servers.wait_until_safe(nodes)
        self.assertEqual(c.get("/kv/key"), b"value")

    def test_an_empty_directory_is_no_table_but_another_one_is(self):
        a, b = self.joined(2, on_disk=True)
        a.kill()
        b.kill()
        shutil.rmtree(a.data_directory)
        self.servers.wait_for_log(a.start(), "but its data directory is empty")
        self.assertEqual(a.request("GET", "/kv/key").refusal(), (503, "no_cluster"))
        a.kill()
        a.options[a.options.index(f"--data-dir={a.data_directory}")] += "-other"
        self.assertEqual(self.first_read(a), 404)

    def test_the_smaller_of_two_clusters_refuses_until_it_is_recovered(self):
        ports = free_ports(5)
        nodes = [self.servers.add_node(f"n{port}", port, *NODE_OPTIONS, on_disk=True).start() for port in ports]
        self.servers.wait_for("all are ready", lambda: all(node.is_ready() for node in nodes))
        smaller, larger = nodes[:2], nodes[2:]
        for name, members in (("smaller", smaller), ("larger", larger)):
            self.join(members)
            self.dht(members[0], "put", "key", name)
        for node in nodes:
            node.kill()
        for node in reversed(nodes):
            node.start(join_option(ports))
        for node in smaller:
            self.servers.wait_for_log(node, "All entries are kept")
        self.servers.wait_for("the larger one serves", lambda: larger[0].get("/kv/key") == b"larger")
        self.dht(smaller[1], "recover", code=REFUSED, says="would serve its entries again")
        for node in smaller:
            self.assertIn(b"serves its entries again", self.dht(node, "recover", "--force"))
        self.assertEqual(smaller[1].get("/kv/key"), b"smaller")

    def test_none_turns_the_file_off_also_in_a_config_file(self):
        config = self.directory / "dhtd.conf"
        config.write_text("member-file = none\n")
        nodes = [self.node(f"--config={config}"), self.node("--member-file=none")]
        self.join(nodes)
        self.assertFalse(nodes[0].state_home.exists())
        self.assertFalse((self.directory / "none").exists())

    def test_a_default_file_that_cannot_be_written_gives_a_warning(self):
        (self.directory / "state-home").write_text("no directory")
        a, _ = self.joined(2)
        self.servers.wait_for_log(a, "cannot be written")
        a.state_home.unlink()
        self.servers.wait_for("the file is written", lambda: len(list(a.state_home.glob("dhtd/*[0-9]"))) == 2)


if __name__ == "__main__":
    unittest.main()
