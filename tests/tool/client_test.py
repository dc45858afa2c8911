"""Programs that use dht::Client, against dhtd. Meson names such programs in CLIENT_EXAMPLE and SERVICE_EXAMPLE."""
import concurrent.futures
import os
import re
import subprocess
import unittest

from harness.resp import Connection
from tool_case import ToolTest

PROGRAMS = 200


class ClientTest(ToolTest):

    def test_short_lived_programs_leave_nothing_behind(self):
        nodes = self.cluster(3)
        command = [os.environ["CLIENT_EXAMPLE"], f"127.0.0.1:{nodes[0].port}"]

        def run_programs(count):
            with concurrent.futures.ThreadPoolExecutor(4) as pool:
                lines = list(pool.map(lambda _: subprocess.check_output(command, text=True), range(count)))
            self.servers.wait_for("the clients' connections and requests are gone", lambda: all(
                node.metric("dhtd_connections", protocol="client") == node.metric("dhtd_request_memory_bytes") == 0
                for node in nodes))
            return [tuple(map(int, re.findall(r"\d+", line))) for line in lines]

        revision = nodes[0].status()["revision"]
        runs = run_programs(20)
        descriptors = [node.metric("process_open_fds") for node in nodes]
        runs = sorted(runs + run_programs(PROGRAMS))
        self.assertEqual([number for number, _ in runs], list(range(1, len(runs) + 1)))
        self.assertEqual(runs, sorted(runs, key=lambda run: run[1]), "a later holder has a higher token")
        self.assertEqual(nodes[0].status()["revision"], revision)
        for node, before in zip(nodes, descriptors, strict=True):
            # Members connect to each other when they first forward a request.
            self.assertLessEqual(node.metric("process_open_fds"), before + PROGRAMS // 10)

    def test_the_service_in_coroutines_has_one_thread_and_stops_cleanly(self):
        node = self.node()
        with Connection(node.redis_port) as redis, subprocess.Popen(
                [os.environ["SERVICE_EXAMPLE"], f"127.0.0.1:{node.port}"], stdout=subprocess.DEVNULL) as service:
            try:
                redis.call("INCRBY", "billing:due", 3)
                self.servers.wait_for("the orders are billed", lambda: redis.call("EXISTS", "billing:largest") == 1)
                self.assertEqual(len(os.listdir(f"/proc/{service.pid}/task")), 1)
            finally:
                service.terminate()
            self.assertEqual(service.wait(60), 0)
            self.assertEqual(redis.call("EXISTS", "billing:lock"), 0)


if __name__ == "__main__":
    unittest.main()
