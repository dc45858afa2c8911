"""The example in libdht/doc/reference/security.md prints the output that the page shows."""
import os
import re
import subprocess
import unittest

from support import DHTD, ROOT
from support.case import DEFAULT_OPTIONS, NodeTest
from harness import PATIENCE, free_port


class RecipeTest(NodeTest):
    maxDiff = None

    def test_recipe_prints_the_shown_output(self):
        page = (ROOT / "libdht/doc/reference/security.md").read_text().replace("9886", str(free_port()))
        recipe, shown = re.search(r"```sh\n(.*?)```.*?```text\n(.*?)```", page, re.DOTALL).groups()
        (self.directory / "dhtd").symlink_to(DHTD)
        script = f"trap 'kill -KILL $(cat pid)' EXIT\n{recipe}"
        environment = {"PATH": f"{self.directory}:{os.environ['PATH']}", "TMPDIR": self.directory,
                       "XDG_STATE_HOME": self.directory, "DHTD_LEASE": str(DEFAULT_OPTIONS["--lease"])}
        done = subprocess.run(["timeout", "--signal=KILL", str(PATIENCE), "sh", "-ec", script], env=environment,
                              stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        self.assertEqual(done.stdout, shown, done.stderr)
        self.assertEqual((done.returncode, done.stderr), (0, ""))


if __name__ == "__main__":
    unittest.main()
