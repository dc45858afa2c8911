"""Kills the primary of a job library's queue. No enqueue may fail, and each job must run exactly once.

    kill_primary.py DHTD LIBRARY [--disk]

`sh tests/provide.sh redis_long` installs the libraries. Each has a program in libraries/, which is also its recipe in
guide/queues.md. The program finds the port of a node in PORT, and has two roles:

    PROGRAM enqueue   reads lines of "NUMBER DELAY", with the delay in seconds, and prints "queued NUMBER." for each
    PROGRAM work      prints "ran NUMBER." for each job

To change an npm package, edit libraries/package.json and run there:
    npm install --package-lock-only --omit-lockfile-registry-resolved
"""
import argparse
import collections
import dataclasses
import json
import os
import pathlib
import re
import sys
import urllib.parse

from harness import require, say
from harness.nodes import Node, Servers
from harness.process import Process

SOURCES = pathlib.Path(__file__).resolve().parent / "libraries"
INSTALLED = SOURCES.parents[2] / "build/jobs"
PYTHON = INSTALLED / "python/bin/python"
INTERPRETERS = {".js": ["node"], ".php": ["php"], ".py": [str(PYTHON), "-B", "-u"], ".rb": ["ruby"]}
JOBS_PER_PHASE = 100
MOST_UNCONFIRMED_JOBS = 10
MOST_WAITING_JOBS = 50


@dataclasses.dataclass
class Library:
    program: str
    queue_key: str
    count_unfinished: str  # a command that counts the jobs that the library could deliver again


LIBRARIES = {
    "arq": Library("use_arq.py", "arq:queue", "ZCARD arq:queue"),
    "bee_queue": Library("use_bee_queue.js", "bq:{mail}:waiting", "LLEN bq:{mail}:active"),
    "bullmq": Library("use_bullmq.js", "bull:{mail}:wait", "LLEN bull:{mail}:active"),
    "celery": Library("use_celery.py", "celery", "HLEN unacked"),
    "laravel": Library("use_laravel.php", "queues:{mail}", "ZCARD queues:{mail}:reserved"),
    "messenger": Library("use_messenger.php", "{mail}", "XLEN {mail}"),
    "rq": Library("use_rq.py", "rq:queue:mail", "ZCARD rq:wip:mail"),
    "sidekiq": Library("use_sidekiq.rb", "queue:default", "LLEN queue:default"),
}


def numbers_in(processes: list[Process], verb: str) -> list[int]:
    return [int(number) for process in processes for number in re.findall(rf"{verb} (\d+)\.", process.log())]


class Application:
    """One producer, and a worker at each of the nodes. The test fails if one of them ends."""

    def __init__(self, servers: Servers, library: Library, nodes: list[Node]) -> None:
        self._servers = servers
        self._program = SOURCES / library.program
        self._workers = [self._launch("work", node) for node in nodes]
        pipe = servers.directory / "jobs"
        os.mkfifo(pipe)
        self._input = servers.enter_context(pipe.open("r+b", buffering=0))
        self._producer = self._launch("enqueue", nodes[0], "sh", "-c", 'exec "$@" <"$0"', str(pipe))
        for process in self._producer, *self._workers:
            servers.callback(process.kill)  # before the nodes and the pipe, without which it would end by itself
        self.sent = 0

    def _launch(self, role: str, node: Node, *wrapper: str) -> Process:
        variables = {"PORT": str(node.port), "NODE_PATH": str(INSTALLED / "node_modules")}
        command = [*INTERPRETERS[self._program.suffix], self._program, role]
        # nice: the interpreters must not cost a node its lease.
        process: Process = self._servers.launch(f"{role}-at-{node}", command, variables=variables,
                                                wrapper=("nice", "-n5", *wrapper))
        return process

    def queued(self) -> list[int]:
        return numbers_in([self._producer], "queued")

    def ran(self) -> list[int]:
        return numbers_in(self._workers, "ran")

    def send_jobs(self) -> None:
        """Every tenth job has a delay."""
        limit = min(len(self.queued()) + MOST_UNCONFIRMED_JOBS, len(self.ran()) + MOST_WAITING_JOBS)
        for number in range(self.sent, limit):
            self._input.write(b"%d %d\n" % (number, number % 10 == 9))
        self.sent = limit

    def run_new_jobs(self) -> None:
        """Sends jobs until enough of them have run. Further ones are then in flight."""
        first = self.sent

        def is_enough() -> bool:
            self.send_jobs()
            return sum(number >= first for number in self.ran()) >= JOBS_PER_PHASE

        self._servers.wait_for(f"{JOBS_PER_PHASE} jobs from number {first} on have run", is_enough)


def primary_of(key: str, nodes: list[Node]) -> Node:
    name = json.loads(nodes[0].get("/dht/where?key=" + urllib.parse.quote(key)))["primary"]
    return next(node for node in nodes if node.name == name)


def check_failover(servers: Servers, library: Library, on_disk: bool) -> None:
    nodes = servers.start_cluster(3, "--lua", "--threads=1", "--partitions=16", on_disk=on_disk)
    primary = primary_of(library.queue_key, nodes)
    nodes.remove(primary)
    application = Application(servers, library, nodes)
    application.run_new_jobs()
    primary.kill()
    say(f"killed {primary} after {len(application.ran())} jobs")
    application.run_new_jobs()

    jobs = set(range(application.sent))
    servers.wait_for("all jobs are queued", lambda: set(application.queued()) == jobs)
    servers.wait_for("all jobs have run", lambda: set(application.ran()) == jobs)
    with nodes[0].redis() as connection:
        servers.wait_for("no job is unfinished", lambda: connection.call(*library.count_unfinished.split()) == 0)
    repeated = [number for number, runs in collections.Counter(application.ran()).items() if runs > 1]
    require(not repeated, f"these jobs ran more than once: {repeated}")
    say(f"each of {len(jobs)} jobs ran once")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("dhtd")
    parser.add_argument("library", choices=LIBRARIES)
    parser.add_argument("--disk", action="store_true", help="give the nodes data directories")
    options = parser.parse_args()
    library = LIBRARIES[options.library]
    if library.program.endswith(".py") and not PYTHON.exists():
        print(f"SKIPPED: {PYTHON} is missing. Install micromamba, and run sh tests/provide.sh redis_long.")
        sys.exit(77)
    with Servers(options.dhtd) as servers:
        check_failover(servers, library, options.disk)


if __name__ == "__main__":
    main()
