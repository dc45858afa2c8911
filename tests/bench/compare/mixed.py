"""Mixed reads and writes through several servers of a cluster at once, with the time that each request took."""
import array
import contextlib
import os
import re
import subprocess
import tempfile
import time

import load
from servers import LOAD_CORE, Failed

SHARE_OF_PUTS = 10  # percent of the requests, in a mix of reads and writes


class MixedLoad:
    """Runs the program mixed_load. Options are those of the program, see mixed_load/mixed_load.cc."""

    def __init__(self, program):
        self.program = program

    def command(self, server, options):
        ports = options.pop("ports", server.ports)
        return ["taskset", "-c", LOAD_CORE, self.program, "ports=" + ",".join(map(str, ports)),
                *(f"{name}={value}" for name, value in options.items())]

    def most(self, server, **options):
        """Requests per second, if each connection sends the next request as soon as it has an answer."""
        count, seconds = re.search(r"(\d+) requests in (\S+) s", load.output_of(self.command(server, options))).groups()
        return int(count) / float(seconds)

    def times(self, server, **options):
        with self.beside(server, **options) as times:
            pass
        return times

    @contextlib.contextmanager
    def beside(self, server, **options):
        """Puts load on the server while the `with` block runs. The Times are filled when the block has ended."""
        times = Times()
        with tempfile.TemporaryDirectory() as folder:
            command = self.command(server, {**options, "log": f"{folder}/times"})
            process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
            try:
                yield times
            except BaseException:
                process.kill()
                raise
            finally:
                trouble = process.communicate()[1]
            if process.returncode != 0:
                raise Failed(f"the load failed: {trouble}")
            times.read(f"{folder}/times")


class Times:
    """How long requests took: each from the moment when it was due until its answer was there."""

    def __init__(self):
        self.due = self.took = ()

    def read(self, path):
        values = array.array("q")
        with open(path, "rb") as file:
            values.fromfile(file, os.path.getsize(path) // values.itemsize)
        self.due, self.took = values[0::2], values[1::2]

    def between(self, begin, end):
        """Times in milliseconds, sorted, of requests that were due between `begin` and `end` (of time.monotonic())."""
        return sorted(took / 1e6 for due, took in zip(self.due, self.took) if begin * 1e9 <= due < end * 1e9)

    def all(self):
        return self.between(0, time.monotonic())


def percentile(times, hundredths):
    """`times` are sorted."""
    return times[min(len(times) - 1, int(len(times) * hundredths / 100))]
