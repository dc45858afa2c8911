"""examples/embedding/user_service.cc, which is the guide's recipe for a service with data directories."""
import os
import signal
import unittest

from harness import HOST, PATIENCE, free_port
from harness.nodes import Servers
from tool_case import NODE_OPTIONS


class UserServiceTest(unittest.TestCase):

    def test_the_service_scales_to_three_processes_and_back(self):
        servers = self.enterContext(Servers(os.environ["USER_SERVICE"]))
        ports = [free_port() for _ in range(3)]
        options = (*NODE_OPTIONS, f"--join={HOST}:{ports[0]}", "--expect=1")
        nodes = [servers.start_node(*options, port=port, on_disk=True) for port in ports]
        servers.wait_until_safe(nodes)
        for user, node in enumerate(nodes):
            self.assertEqual(node.request("POST", f"/users/{user}", f"{user}@example.com").status, 201)

        for node in nodes[:0:-1]:
            node.must_run = False
            node.process.send_signal(signal.SIGUSR1)
            self.assertEqual(node.process.wait(PATIENCE), 0)
        self.assertEqual(len(nodes[0].status()["members"]), 1)
        for user in range(3):
            self.assertEqual(nodes[0].get(f"/emails/{user}@example.com"), b"%d\n" % user)

        nodes[1].start()
        servers.wait_until_safe(nodes[:2])
        servers.wait_for("the process is ready again", nodes[1].is_ready)
        self.assertEqual(nodes[1].request("POST", "/users/9", "2@example.com").status, 409)


if __name__ == "__main__":
    unittest.main()
