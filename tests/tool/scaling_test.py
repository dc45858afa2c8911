"""examples/embedding/scaling_worker.cc, which is the guide's recipe for a service that scales."""
import os
import re
import unittest

from harness import HOST, free_ports
from harness.nodes import Servers


def jobs_of(worker):
    lines = re.findall(r"^jobs:(.*)\n", worker.log(), re.M)
    return [int(job) for job in lines[-1].split()] if lines else []


class ScalingTest(unittest.TestCase):

    def test_each_job_has_one_worker_at_any_size(self):
        servers = self.enterContext(Servers(None))
        addresses = [f"{HOST}:{port}" for port in free_ports(3)]

        def start(number):
            command = [os.environ["SCALING_WORKER"], addresses[number], addresses[0]]
            return servers.launch(f"worker-{len(servers.all)}", command)

        def wait_until_shared():
            def is_shared():
                shares = [jobs_of(worker) for worker in servers.running]
                return all(shares) and sorted(job for share in shares for job in share) == list(range(24))

            servers.wait_for(f"{servers.running} share the jobs", is_shared)

        first = start(0)
        wait_until_shared()
        others = [start(1), start(2)]
        wait_until_shared()
        first.stop()
        wait_until_shared()
        start(0)
        wait_until_shared()
        for worker in others:
            worker.stop()
        wait_until_shared()
        self.assertEqual(len(jobs_of(servers.all[-1])), 24)


if __name__ == "__main__":
    unittest.main()
