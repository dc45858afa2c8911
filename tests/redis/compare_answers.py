#!/usr/bin/python3
"""Sends the same commands to redis-server and to three dhtd nodes, and compares the answers byte by byte.

The commands are those of commands.txt and scripts.txt, and random ones. They run in RESP2 and RESP3, one by one and pipelined.
The scores in the answers of Redis are rewritten first, see score_text.py. The times in XINFO and XPENDING are ignored.
"""
import argparse
import contextlib
import itertools
import pathlib
import re
import time

from command_table import read_scripts, read_sections
from harness import PATIENCE, require
from harness.nodes import Servers
from random_commands import random_cases, random_pattern_cases
from harness.resp import Connection, encode, parse
from score_text import with_short_scores

TABLE = pathlib.Path(__file__).with_name("commands.txt")
# The long lease keeps a slow machine from causing a failover. Like redis-server, the nodes have no memory limit.
NODE_OPTIONS = ("--partitions=16", "--threads=2", "--lease=10000", "--max-value-bytes=100000", "--lua",
                "--max-memory=0")
CLOSED = b"(closed)"
INTEGER = re.compile(rb"^:(\d+)\r$", re.MULTILINE)
# In XINFO and XPENDING: the times of consumers and of pending entries, and the size of Redis' radix tree.
INCOMPARABLE = re.compile(rb"""( \n(?:idle|seen-time|radix-tree-keys|radix-tree-nodes)\r\n
                               | \*4\r\n \$\d+\r\n\d+-\d+\r\n \$\d+\r\n\w*\r\n
                               | \*3\r\n \$\d+\r\n\d+-\d+\r\n ) :\d+""", re.VERBOSE)


def is_near(redis, dhtd):
    pairs = zip(map(int, INTEGER.findall(redis)), map(int, INTEGER.findall(dhtd)))
    return (INTEGER.sub(b":", redis) == INTEGER.sub(b":", dhtd)
            and all(abs(theirs - ours) <= min(theirs // 20, 50_000) for theirs, ours in pairs))


def shape(value):
    if isinstance(value, dict):
        return {key: shape(item) for key, item in value.items()}
    return [shape(item) for item in value] if isinstance(value, list) else type(value)


MARKERS = {
    "equal": lambda redis, dhtd: redis == dhtd,
    "near": is_near,
    "unordered": lambda redis, dhtd: sorted(redis.split(b"\r\n")) == sorted(dhtd.split(b"\r\n")),
    "shape": lambda redis, dhtd: redis[:1] == dhtd[:1] and shape(parse(redis)) == shape(parse(dhtd)),
    "type": lambda redis, dhtd: redis[:1] == dhtd[:1],
}


def is_expected(step, redis, dhtd):
    if step.marker == "dhtd":
        return dhtd.startswith(step.beginning)
    return redis == dhtd or MARKERS[step.marker](*(INCOMPARABLE.sub(rb"\1:0", answer) for answer in (redis, dhtd)))


def send_bytes(connection, *pieces):
    """All that the server answers on a new connection to these bytes and a QUIT."""
    with Connection(connection.socket.getpeername()[1]) as fresh:
        fresh.try_send(b"".join(pieces) + encode("QUIT"))
        return fresh.read_to_end()


def scan_all(connection, *options):
    """The sorted keys of a whole SCAN. Redis may list a key twice."""
    cursor, keys = b"0", set()
    while True:
        answer = connection.raw("SCAN", cursor, *options)
        if not answer.startswith(b"*2\r\n"):
            return answer
        cursor, page = parse(answer)
        keys.update(page)
        if cursor == b"0":
            return encode(*sorted(keys))


def scan_elements(connection, command, key, *options):
    """The sorted elements of a whole HSCAN, SSCAN or ZSCAN. Without writes, neither server lists one twice."""
    cursor, elements = None, []
    while cursor != b"0":
        cursor, page = parse(connection.raw(command, key, cursor or 0, *options))
        elements += page if command == b"SSCAN" else map(b" ".join, zip(page[::2], page[1::2], strict=True))
    return encode(*sorted(elements))


def await_end(connection, key):
    give_up = time.monotonic() + PATIENCE
    while (answer := connection.raw("EXISTS", key)) == b":1\r\n" and time.monotonic() < give_up:
        time.sleep(0.001)
    return answer


def all_replies(connection, *words):
    """Sends the command, if there is one. Returns its replies, and the messages that have arrived."""
    connection.socket.sendall((encode(*words) if words else b"") + encode("PING", "end-of-replies"))
    answer = b""
    while not (reply := connection.read_raw()).endswith(b"end-of-replies\r\n"):
        answer += reply
    # In dhtd a reply may overtake the messages that wait behind a large one.
    connection.socket.sendall(encode("PING", "end-of-replies"))
    while not answer.endswith(b"end-of-replies\r\n"):
        answer += connection.read_raw()
    return answer


ACTIONS = {b"!all": all_replies, b"!bytes": send_bytes, b"!scan": scan_all, b"!scan-elements": scan_elements,
           b"!await-end": await_end}


def exchange(connection, steps):
    """Sends the steps in one piece, and yields their answers."""
    with contextlib.suppress(ConnectionError):
        connection.socket.sendall(b"".join(encode(*step.words) for step in steps))
    for step in steps:
        try:
            yield connection.read_raw()
        except ConnectionError:
            yield CLOSED
        except TimeoutError:
            require(False, f"no answer to {step.text}")


def answers_of(ports, cases, protocol, pipeline):
    """Runs the cases on an empty server with up to `pipeline` commands at a time, and yields each step's answer."""
    steps = [step for case in cases for step in case.steps]
    with Connection(ports[0]) as first, Connection(ports[1]) as second:
        connections = (first, second)
        require(first.call("FLUSHALL") == "OK", f"FLUSHALL before {cases[0].origin}")
        if protocol == 3:
            require(all(each.call("HELLO", 3)[b"proto"] == 3 for each in connections), "HELLO 3")
        groups = itertools.groupby(steps, lambda step: (connections[step.connection], ACTIONS.get(step.words[0])))
        for (connection, action), group in groups:
            if action:
                yield from (action(connection, *step.words[1:]) for step in group)
            else:
                while batch := list(itertools.islice(group, pipeline)):
                    yield from exchange(connection, batch)


class Comparison:
    """Prints each difference once, even if it occurs in several modes."""

    def __init__(self, redis, nodes):
        self._redis = redis
        self._nodes = nodes
        self.differences = set()
        self.answers = 0

    def compare_cases(self, cases, protocol):
        # Redis' answers do not depend on pipelining, so the faster way is enough.
        expected = [with_short_scores(answer) for answer in answers_of([self._redis.port] * 2, cases, protocol, 200)]
        for mode, pipeline in (("one by one", 1), ("pipelined", 200)):
            self._nodes = [*self._nodes[1:], self._nodes[0]]
            ports = [self._nodes[0].redis_port, self._nodes[1].port]
            pairs = zip(expected, list(answers_of(ports, cases, protocol, pipeline)))
            for case in cases:
                self._compare_case(case, list(itertools.islice(pairs, len(case.steps))), f"RESP{protocol}, {mode}")
            self.answers += len(expected)

    def compare_command_info(self, sections):
        tried = {step.words[0].lower() for cases in sections for case in cases for step in case.steps}
        with Connection(self._redis.port) as redis, Connection(self._nodes[0].port) as dhtd:
            for name, *_ in dhtd.call("COMMAND"):
                if name == b"sentinel":  # only a Sentinel has it; the test of its clients compares the replies
                    continue
                if name not in tried:
                    self._report(f"{TABLE.name} has no line for {name.decode()}", "dhtd's COMMAND lists it")
                theirs, ours = (arity_and_keys(server, name) for server in (redis, dhtd))
                if theirs != ours:
                    self._report(f"COMMAND INFO {name.decode()}", f"Redis: {theirs}", f"dhtd:  {ours}")

    def _compare_case(self, case, pairs, mode):
        for count, (step, (redis, dhtd)) in enumerate(zip(case.steps, pairs), 1):
            if not is_expected(step, redis, dhtd):
                history = "; ".join(earlier.text[:300] for earlier in case.steps[:count])
                self._report(f"{case.origin}: {history}", f"Redis: {redis[:300]}", f"dhtd:  {dhtd[:300]}",
                             f"{mode}, expected: {step.beginning or step.marker}")
                return

    def _report(self, subject, *details):
        if subject not in self.differences:
            self.differences.add(subject)
            print(subject, *details, sep="\n    ", flush=True)


def arity_and_keys(connection, name):
    [info] = connection.call("COMMAND", "INFO", name)
    return info and {"arity": info[1], "first key": info[3], "last key": info[4], "step": info[5]}


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--seed", type=int, default=1, help="of the random commands")
    parser.add_argument("--cases", type=int, default=100, help="random cases of about 35 commands each")
    options = parser.parse_args()
    sections = [*read_sections(TABLE), read_scripts(TABLE.with_name("scripts.txt"))]
    randoms = random_cases(options.seed, options.cases) + random_pattern_cases(options.seed, options.cases // 10)
    with Servers(options.dhtd) as servers:
        comparison = Comparison(servers.start_redis(), servers.start_cluster(3, *NODE_OPTIONS))
        comparison.compare_command_info(sections)
        for cases, protocol in itertools.product(sections, (2, 3)):
            comparison.compare_cases(cases, protocol)
        for number, case in enumerate(randoms):
            comparison.compare_cases([case], 2 + number % 2)
    require(not comparison.differences, f"{len(comparison.differences)} differences between Redis and dhtd")
    print(f"{comparison.answers} answers are as expected.")


if __name__ == "__main__":
    main()
