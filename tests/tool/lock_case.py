"""The base class of the tests of `dht lock`."""
import pathlib

from tool_case import ToolTest

ENDED_PROCESSES, TAKEN, LOST = 74, 75, 76
KEY = "lock:runs"  # the key of the example's dht::Lock
# Runs until its input has a line.
WAITER = "echo $$; read line"


def status_of(pid):
    """The fields after the name: the state, the parent, and so on."""
    return pathlib.Path(f"/proc/{pid}/stat").read_text().rpartition(") ")[2].split()


def is_running(pid):
    try:
        return status_of(pid)[0] not in "ZX"
    except OSError:
        return False


class LockTest(ToolTest):

    def hold(self, node, script, *options, wrapper=()):
        """Returns dht's process, and the number that the script prints first."""
        holder = self.begin(node, "lock", KEY, *options, "--", *wrapper, "sh", "-c", script)
        return holder, int(holder.stdout.readline())

    def await_end(self, pid):
        self.servers.wait_for("the process has ended", lambda: not is_running(pid))

    def version(self, node):
        return int(self.json(node, "get", KEY)["version"])
