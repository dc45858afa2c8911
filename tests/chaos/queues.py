"""Clients that push and pop through every node: a list by BRPOP, and a queue by HTTP. The jobs must add up."""
import collections
import contextlib
import dataclasses
import itertools
import threading

from clients import HttpClient, OutcomeUnknownError, RedisClient, RefusedError
from harness import now_s, say
from harness.workers import Workers

# A few waiting jobs make a tree.
JOB_BYTES = 1500
WAIT_S = 1
LEASE_S = 2
DRAIN_PATIENCE_S = 40


@dataclasses.dataclass
class Ledger:
    """What the clients know of one list or queue. A job is *finished* by a pop or an ack."""
    pushed: set = dataclasses.field(default_factory=set)
    refused: set = dataclasses.field(default_factory=set)
    finished: collections.Counter = dataclasses.field(default_factory=collections.Counter)
    doubtful_acks: set = dataclasses.field(default_factory=set)
    doubtful_pops: int = 0

    def errors(self):
        doubled = [job for job, count in self.finished.items() if count > 1]
        lost = self.pushed - self.finished.keys() - self.doubtful_acks
        errors = [f"finished twice: {doubled}"] if doubled else []
        if invented := self.refused & self.finished.keys():
            errors.append(f"finished, although their pushes were refused: {sorted(invented)}")
        if len(lost) > self.doubtful_pops:
            errors.append(f"lost, with {self.doubtful_pops} pops in doubt: {sorted(lost)}")
        return errors


class QueueWorkload:

    def __init__(self, nodes, pause_s):
        self._nodes = nodes
        self._pause_s = pause_s
        self._workers = Workers()
        self._numbers = itertools.count()
        self._generation = 0
        self._mutex = threading.Lock()  # guards the ledgers
        self._ledgers = collections.defaultdict(Ledger)

    def start(self):
        for node in self._nodes:
            self._workers.repeat(self._pause_s, self._push, RedisClient(node), HttpClient(node))
            self._workers.repeat(self._pause_s, self._pop, RedisClient(node))
            self._workers.repeat(self._pause_s, self._work, HttpClient(node))

    def accept_loss(self):
        """Goes on with new keys. The former ones are not checked."""
        self._generation += 1

    def finish(self):
        """Stops the clients, drains the list and the queue, and returns the error messages."""
        self._workers.stop()
        errors = self._workers.errors + ([] if self._drain() else ["the jobs are not drained in the end"])
        for key in self._key("list"), self._key("queue"):
            ledger = self._ledgers[key]
            say(f"{key}: {len(ledger.pushed)} jobs pushed, {ledger.finished.total()} finished")
            errors += [f"jobs of {key} were {error}" for error in ledger.errors()]
            if not ledger.pushed and self._generation == 0:
                errors.append(f"nothing was pushed to {key}")
        return errors

    def _drain(self):
        give_up_s = now_s() + DRAIN_PATIENCE_S
        for redis, http in itertools.cycle([(RedisClient(node), HttpClient(node)) for node in self._nodes]):
            if now_s() > give_up_s:
                break
            with contextlib.suppress(RefusedError, OutcomeUnknownError):
                if redis.call("EXISTS", self._key("list")):
                    self._pop(redis)
                elif redis.call("EXISTS", self._key("queue")):
                    self._work(http)
                else:
                    return True
        return False

    def _key(self, kind):
        return f"{kind}-{self._generation}"

    def _push(self, redis, http):
        self._note_push(self._key("list"), lambda key, body: redis.call("LPUSH", key, body))
        self._note_push(self._key("queue"), lambda key, body: http.request("POST", f"/queue/{key}", body))

    def _note_push(self, key, push):
        job = next(self._numbers)
        try:
            push(key, str(job).ljust(JOB_BYTES))
        except RefusedError:
            with self._mutex:
                self._ledgers[key].refused.add(job)
        except OutcomeUnknownError:
            pass
        else:
            with self._mutex:
                self._ledgers[key].pushed.add(job)

    def _pop(self, redis):
        key = self._key("list")
        try:
            popped = redis.call("BRPOP", key, WAIT_S)
        except RefusedError:
            return
        except OutcomeUnknownError:
            with self._mutex:
                self._ledgers[key].doubtful_pops += 1
            return
        if popped:
            with self._mutex:
                self._ledgers[key].finished[int(popped[1])] += 1

    def _work(self, http):
        key = self._key("queue")
        try:
            taken = http.answer("POST", f"/queue/{key}?take&wait={WAIT_S}&lease={LEASE_S}&max-attempts=1000",
                                expected=(200, 204))
        except (RefusedError, OutcomeUnknownError):
            return
        if taken.status == 200:
            self._ack(http, key, int(taken.body), taken.fields["Dht-Receipt"])

    def _ack(self, http, key, job, receipt):
        try:
            status = http.answer("DELETE", f"/queue/{key}?receipt={receipt}", expected=(204, 412)).status
        except RefusedError:
            return
        except OutcomeUnknownError:
            with self._mutex:
                self._ledgers[key].doubtful_acks.add(job)
            return
        if status == 204:
            with self._mutex:
                self._ledgers[key].finished[job] += 1
