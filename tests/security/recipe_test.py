"""The recipe in libdht/doc/security.md prints the output that the page shows."""
import os
import re
import subprocess
import unittest

from support import DHTD, ROOT
from support.case import DEFAULT_OPTIONS, NodeTest
from harness import PATIENCE, free_port


def with_sorted_peers(output):
    """A node lists itself first. The order of the other members is not defined."""
    lines = output.splitlines()
    others = 1 + next((i for i, line in enumerate(lines) if line.startswith("localhost:")), len(lines))
    lines[others:others + 2] = sorted(lines[others:others + 2])
    return lines


class RecipeTest(NodeTest):
    maxDiff = None

    def test_recipe_prints_the_shown_output(self):
        ports = {port: str(free_port()) for port in ("9886", "9887", "9888")}
        page = re.sub("|".join(ports), lambda port: ports[port[0]], (ROOT / "libdht/doc/security.md").read_text())
        recipe, shown = re.search(r"```sh\n(.*?)```.*?```text\n(.*?)```", page, re.DOTALL).groups()
        (self.directory / "dhtd").symlink_to(DHTD)
        script = f"trap 'kill -KILL $(cat pids)' EXIT\n{recipe}"
        environment = {"PATH": f"{self.directory}:{os.environ['PATH']}", "TMPDIR": self.directory,
                       "DHTD_LEASE": str(DEFAULT_OPTIONS["--lease"])}
        done = subprocess.run(["timeout", "--signal=KILL", str(PATIENCE), "sh", "-ec", script], env=environment,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(with_sorted_peers(done.stdout), with_sorted_peers(shown), done.stderr)
        self.assertEqual((done.returncode, done.stderr), (0, ""))


if __name__ == "__main__":
    unittest.main()
