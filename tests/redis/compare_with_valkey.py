"""Sends random commands, transactions and scripts to Valkey, to one dhtd node and to a cluster of three.

It compares the replies, which tell whether a WATCH has seen a change, and the keyspace notifications of each key in
their order. The commands run in RESP2 and RESP3, one by one and pipelined. It also compares the text of random scores.
"""
import argparse
import collections
import itertools
import random
import shutil
import struct
import sys
from decimal import Decimal

from command_table import parse_case
from compare_answers import NODE_OPTIONS, answers_of, is_expected
from harness import require
from harness.nodes import Servers
from harness.resp import Connection
from random_commands import KEYS, random_shared_cases
from score_text import fraction_text

# Only the events of one key have an order, so each key needs a last event. No random command lets a key expire.
ENDING = parse_case("the ending", "; ".join([*(f"SET {key} last PX 1" for key in KEYS),
                                             *(f"!await-end {key}" for key in KEYS)]))
ABORTED = (b"*-1\r\n", b"_\r\n")


class Target:
    """A server or a cluster. The subscriber and the two connections of a case each use one of the three ports."""

    def __init__(self, servers, name, ports):
        self.name = name
        self._ports = ports[1:]
        self._subscriber = servers.enter_context(Connection(ports[0]))
        self._is_subscribed = False

    def subscribe(self):
        self._is_subscribed = True
        require(self._subscriber.call("CONFIG", "SET", "notify-keyspace-events", "KEA") == "OK", "CONFIG SET")
        require(self._subscriber.call("PSUBSCRIBE", "__keyspace@*")[0] == b"psubscribe", "PSUBSCRIBE")

    def run(self, case, protocol, pipeline):
        """Returns the replies, and the events of each channel."""
        replies = list(answers_of(self._ports, [case, ENDING], protocol, pipeline))
        return replies[:len(case.steps)], self._read_events() if self._is_subscribed else {}

    def _read_events(self):
        events = collections.defaultdict(list)
        while sum(names[-1] == "expired" for names in events.values()) < len(KEYS):
            *_, channel, name = self._subscriber.read()
            events[channel.decode()].append(name.decode())
        return events


class Valkey(Target):

    def _read_events(self):
        """If a command sets an expiry in the past, Valkey sends `expired`. Redis and dhtd send `del`."""
        events = collections.defaultdict(list)
        message = self._subscriber.call("PING")
        while message[0] != b"pong":
            *_, channel, name = message
            events[channel.decode()].append(name.decode())
            message = self._subscriber.read()
        for names in events.values():
            names[:-1] = ["del" if name == "expired" else name for name in names[:-1]]
        return events


def first_difference(case, expected, actual):
    """Returns the number of steps that lead to the difference, and its description. Both are results of Target.run."""
    for count, (step, theirs, ours) in enumerate(zip(case.steps, expected[0], actual[0], strict=True), 1):
        if not is_expected(step, theirs, ours):
            return count, f"Valkey: {theirs}\ndhtd:   {ours}"
    for channel in sorted({*expected[1], *actual[1]}):
        theirs, ours = (" ".join(events[channel]) for _, events in (expected, actual))
        if theirs != ours:
            return len(case.steps), f"{channel}\nValkey: {theirs}\ndhtd:   {ours}"
    return None


def compare_cases(valkey, targets, cases):
    differences = 0
    seen = collections.Counter({"replies": 0, "aborted transactions": 0})
    for case, (protocol, pipeline) in zip(cases, itertools.cycle(itertools.product((2, 3), (1, 200)))):
        expected = valkey.run(case, protocol, 200)
        replies, events = expected
        seen["replies"] += len(replies)
        seen.update("events" for names in events.values() for _ in names)
        seen["aborted transactions"] += sum(
            step.words == [b"EXEC"] and reply in ABORTED for step, reply in zip(case.steps, replies, strict=True))
        for target in targets:
            if difference := first_difference(case, expected, target.run(case, protocol, pipeline)):
                differences += 1
                count, description = difference
                print(f"{case.origin}, {target.name}, RESP{protocol}, pipelines of {pipeline}:",
                      "; ".join(step.text for step in case.steps[:count]), description, sep="\n", flush=True)
    require(not differences, f"{differences} differences between Valkey and dhtd")
    require(all(seen.values()), f"the cases are too few: {dict(seen)}")
    print("Equal:", ", ".join(f"{count} {what}" for what, count in seen.items()))


def random_fractions(seed):
    chance = random.Random(seed)
    decimals = [chance.randint(-10**digits, 10**digits) / 10**places for digits in range(18) for places in range(1, 25)]
    any_bits = struct.unpack("200d", chance.randbytes(1600))
    return [score for score in (*decimals, *any_bits) if abs(score) < 2**52 and not score.is_integer()]


def texts_of(port, scores):
    members = range(len(scores))
    with Connection(port) as connection:
        connection.call("ZADD", "scores", *itertools.chain(*zip(scores, members, strict=True)))
        return connection.call("ZMSCORE", "scores", *members)


def compare_scores(valkey_port, dhtd_port, scores):
    """For about one score in 700, Valkey's algorithm misses the shortest or the nearest digits."""
    other_digits = 0
    for score, theirs, ours in zip(scores, texts_of(valkey_port, scores), texts_of(dhtd_port, scores), strict=True):
        require(ours == fraction_text(score), f"dhtd prints {score} as {ours}, and Valkey as {theirs}")
        if theirs != ours:
            other_digits += 1
            require(Decimal(theirs.decode()) != Decimal(ours.decode()), f"{ours} has the layout {theirs} in Valkey")
    require(other_digits <= len(scores) // 50, f"{other_digits} of {len(scores)} scores have other digits in Valkey")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("dhtd")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--cases", type=int, default=200, help="of about 70 commands each")
    options = parser.parse_args()
    program = shutil.which("build/valkey/bin/valkey-server") or shutil.which("valkey-server")
    if not program:
        print("SKIPPED: valkey-server is missing. Put it into the PATH, or run sh tests/provide.sh redis.")
        sys.exit(77)
    with Servers(options.dhtd) as servers:
        valkey = servers.start_redis(program=program)
        single = servers.start_node(*NODE_OPTIONS)
        cluster = servers.start_cluster(3, *NODE_OPTIONS)
        targets = [Target(servers, "one node", [single.port] * 3),
                   Target(servers, "cluster", [node.port for node in cluster])]
        reference = Valkey(servers, "Valkey", [valkey.port] * 3)
        cases = random_shared_cases(options.seed, options.cases)
        # dhtd records the changes of a key in another way while no subscriber covers it.
        unobserved = len(cases) // 3
        compare_cases(reference, targets, cases[:unobserved])
        for target in (reference, *targets):
            target.subscribe()
        compare_cases(reference, targets, cases[unobserved:])
        compare_scores(valkey.port, single.port, random_fractions(options.seed))


if __name__ == "__main__":
    main()
