"""Exhaustive models of transactions over several partitions.

    python3 tests/sim/model/transactions.py [--more N] [--trace] [NAME...]

A name is a scenario, or a rule to leave out. `--more` raises the bounds: it adds the large scenarios, and gives
`Commit` and `Holds` N more faults, and `Reads` and `Rounds` N more changes. The exit code is 0 if every scenario holds,
and if leaving out a rule has the expected result.

- `Commit`: transactions are strictly serializable through failovers and lost leases, and no intent or decision stays.
- `Wounds`: transactions end without timeouts, so there is no deadlock and no livelock.
- `Holds`: no wait needs an expiry, younger jobs cannot starve a script, and a lost hold does no harm.
- `Reads`: a read of one key is linearizable, also at a backup, and a validation sees any change of the key.
- `Rounds`: such reads and validations of several keys give a snapshot.
- `Export`: the rounds of an export give no half of a transaction.

A change is *numbered* when the primary appends it to the log, and *committed* when all copies have it. In between it
is *pending*. A failover keeps any prefix of the pending changes. The next primary serves only when all copies have
exactly that prefix, so a lost change never returns. No two primaries of a partition have a lease at the same time.
"""

from __future__ import annotations

import argparse
import gc
import sys
from collections import defaultdict, deque
from collections.abc import Iterator
from typing import Any, NamedTuple

Steps = Iterator[tuple[str, Any]]
Graph = dict[Any, list[tuple[str, Any]]]
NOTHING: frozenset = frozenset()


def replaced(items: tuple, index: int, item: Any) -> tuple:
    return (*items[:index], item, *items[index + 1 :])


class Model:
    """A model has a `start`, and `steps` that lead from a state to the next ones. `off` is the rule to leave out."""

    def __init__(self, scenario: Any, off: str, more: int) -> None:
        self.scenario = scenario
        self.off = off
        self.more = more

    def has(self, rule: str) -> bool:
        assert rule in RULES
        return rule != self.off

    def fault(self, state: Any) -> str:
        """What is wrong in this state, if anything."""
        return state.fault

    def lack_of_progress(self, graph: Graph) -> tuple[Any, str] | None:
        """A state from which the work may never end, and the reason."""
        return None


def predecessors(graph: Graph) -> Graph:
    reverse = defaultdict(list)
    for state, steps in graph.items():
        for name, following in steps:
            reverse[following].append((name, state))
    return reverse


# Two-phase commit


class Transaction(NamedTuple):
    """Each partition has one key. A transaction reads the keys of all its partitions, and increments `writes`."""

    home: int
    participants: tuple[int, ...]
    writes: tuple[int, ...]


class CommitScenario(NamedTuple):
    transactions: tuple[Transaction, ...]
    faults: int
    loses_leases: bool = False


class Data(NamedTuple):
    """`intents` maps a transaction to the value that it has read. So do the write `records`, which outlast them."""

    value: int = 0
    intents: frozenset[tuple[int, int]] = NOTHING
    records: frozenset[tuple[int, int]] = NOTHING
    decisions: frozenset[int] = NOTHING


class Change(NamedTuple):
    """`data` is the partition after the change. `commits` is the transaction that takes effect with it."""

    data: Data
    commits: int | None = None


class Memory(NamedTuple):
    open: frozenset[int] = NOTHING
    decisions: frozenset[int] = NOTHING


class Partition(NamedTuple):
    """Two processes take turns as the primary. Both keep running, and each keeps its `Memory`."""

    data: Data = Data()
    pending: tuple[Change, ...] = ()
    memories: tuple[Memory, ...] = (Memory(), Memory())
    primary: int = 0
    has_lease: bool = True

    @property
    def head(self) -> Data:
        return self.pending[-1].data if self.pending else self.data

    @property
    def memory(self) -> Memory:
        return self.memories[self.primary]


class Attempt(NamedTuple):
    """The coordinator of one id, and its messages.

    The phase is "new", "preparing", "committing", "checked", "numbered" or "aborted". `prepares` has the participants
    with a prepare in flight, `votes` maps participants to the values read, and `applied` has those that have answered
    the apply. A release or an apply that has been sent may arrive at any time, any number of times, or never. So it
    may overtake a prepare, and it also stands for the release that answers a late vote.
    """

    phase: str = "new"
    process: int = 0
    prepares: tuple[int, ...] = ()
    votes: frozenset[tuple[int, int]] = NOTHING
    sent: frozenset[str] = NOTHING
    applied: frozenset[int] = NOTHING


class Cluster(NamedTuple):
    """`table` is the specification: a transaction takes effect there when its home's change is committed."""

    partitions: tuple[Partition, ...]
    attempts: tuple[Attempt, ...]
    table: tuple[int, ...]
    faults_left: int
    fault: str = ""

    def with_partition(self, p: int, **fields: Any) -> Cluster:
        partition = self.partitions[p]._replace(**fields)
        return self._replace(partitions=replaced(self.partitions, p, partition))

    def with_attempt(self, t: int, **fields: Any) -> Cluster:
        attempt = self.attempts[t]._replace(**fields)
        return self._replace(attempts=replaced(self.attempts, t, attempt))

    def with_memory(self, p: int, process: int, **fields: Any) -> Cluster:
        memories = self.partitions[p].memories
        memory = memories[process]._replace(**fields)
        return self.with_partition(p, memories=replaced(memories, process, memory))

    def with_change(self, p: int, commits: int | None = None, **fields: Any) -> Cluster:
        partition = self.partitions[p]
        change = Change(partition.head._replace(**fields), commits)
        return self.with_partition(p, pending=(*partition.pending, change))

    def with_sent(self, t: int, message: str) -> Cluster:
        return self.with_attempt(t, sent=self.attempts[t].sent | {message})

    def with_vote(self, t: int, p: int, value: int) -> Cluster:
        attempt = self.attempts[t]
        if attempt.phase != "preparing" or p in dict(attempt.votes):
            return self
        return self.with_attempt(t, votes=attempt.votes | {(p, value)})


class Commit(Model):
    """A push may close an open id at any time, which covers wounds and deadlines. A retry is another transaction.

    The step that gives up also stands for a failed condition, which is answered without the other votes.
    """

    # These steps need no coordinator and no message that may have been lost.
    CLEAN_UP = ("replicates", "regains", "pushes", "repeats", "confirms", "drops", "erases")

    def start(self) -> Cluster:
        transactions = self.scenario.transactions
        count = 1 + max(max((each.home, *each.participants)) for each in transactions)
        attempts = (Attempt(),) * len(transactions)
        return Cluster((Partition(),) * count, attempts, (0,) * count, self.scenario.faults + self.more)

    def steps(self, s: Cluster) -> Steps:
        for t, transaction in enumerate(self.scenario.transactions):
            yield from self.coordinator_steps(s, t)
            if s.attempts[t].phase == "new" or not transaction.participants:
                continue
            yield from self.home_steps(s, t)
            for p in transaction.participants:
                if s.partitions[p].has_lease:
                    yield from self.prepare_steps(s, t, p)
                    yield from self.finish_steps(s, t, p)
        for p in range(len(s.partitions)):
            yield from self.partition_steps(s, p)

    def has_intent_to_write(self, data: Data, p: int) -> bool:
        return any(p in self.scenario.transactions[t].writes for t, _ in data.intents)

    def closed(self, s: Cluster, t: int, process: int) -> Cluster:
        home = self.scenario.transactions[t].home
        return s.with_memory(home, process, open=s.partitions[home].memories[process].open - {t})

    def aborted(self, s: Cluster, t: int) -> Cluster:
        s = self.closed(s, t, s.attempts[t].process)
        s = s.with_attempt(t, phase="aborted", votes=NOTHING)
        return s.with_sent(t, "release")

    def coordinator_steps(self, s: Cluster, t: int) -> Steps:
        transaction = self.scenario.transactions[t]
        attempt = s.attempts[t]
        home = s.partitions[transaction.home]
        if attempt.phase == "new" and home.has_lease:
            copies = 1 if self.has("prepare_once") else 2
            opened = s.with_memory(transaction.home, home.primary, open=home.memory.open | {t})
            prepares = tuple(sorted(transaction.participants * copies))
            yield f"T{t} begins", opened.with_attempt(t, phase="preparing", process=home.primary, prepares=prepares)
        if attempt.phase == "preparing":
            yield f"T{t} gives up", self.aborted(s, t)
            if len(attempt.votes) == len(transaction.participants) or (attempt.votes and not self.has("all_votes")):
                yield from self.commit_steps(s, t)
        if attempt.phase == "checked" and home.has_lease and home.primary == attempt.process:
            yield from self.numbering_steps(s, t)
        if attempt.phase == "numbered" and transaction.participants:
            if t in home.memories[attempt.process].open or not self.has("no_release_in_doubt"):
                yield f"T{t} gets no outcome and releases", self.aborted(s, t)
            if not self.has("commit_once"):
                yield f"T{t} repeats its commit, which is refused", self.aborted(s, t)

    def commit_steps(self, s: Cluster, t: int) -> Steps:
        """A commit that is refused, or whose id the coordinator closes while it is parked, is the same as giving up."""
        home = s.partitions[self.scenario.transactions[t].home]
        if not home.has_lease or home.primary != s.attempts[t].process or t not in home.memory.open:
            return
        if self.has("check_when_numbering"):
            yield from self.numbering_steps(s, t)
        else:
            yield f"T{t} checks its id", s.with_attempt(t, phase="checked")

    def numbering_steps(self, s: Cluster, t: int) -> Steps:
        transaction = self.scenario.transactions[t]
        p = transaction.home
        home = s.partitions[p]
        writes = p in transaction.writes
        if writes and home.head.intents and self.has("write_waits"):
            return
        if self.has_intent_to_write(home.head, p) and self.has("reading_step_waits"):
            return
        decision = {t} if transaction.participants else NOTHING
        s = s.with_change(p, t, value=home.head.value + writes, decisions=home.head.decisions | decision)
        s = s.with_memory(p, home.primary, decisions=home.memory.decisions | decision)
        s = s.with_attempt(t, phase="numbered", votes=s.attempts[t].votes | {(p, home.head.value)})
        if self.has("commit_closes_id"):
            s = self.closed(s, t, home.primary)
        yield f"T{t} numbers its commit", s

    def prepare_steps(self, s: Cluster, t: int, p: int) -> Steps:
        partition = s.partitions[p]
        head = partition.head
        prepares = s.attempts[t].prepares
        if p in prepares and not (head.intents and self.has("prepare_waits")):
            index = prepares.index(p)
            entry = {(t, head.value)}
            locks = p in self.scenario.transactions[t].writes or self.has("intent_has_read_keys")
            intents = head.intents | entry if locks else head.intents
            prepared = s.with_attempt(t, prepares=prepares[:index] + prepares[index + 1 :])
            yield f"P{p} prepares T{t}", prepared.with_change(p, intents=intents, records=head.records | entry)
        # The reply to the prepare and the write record that a later primary finds say the same.
        records = partition.data.records if self.has("vote_waits") else head.records
        for voter, value in sorted(records):
            if voter == t:
                yield f"T{t} gets the vote or write record of P{p}", s.with_vote(t, p, value)

    def finished(self, s: Cluster, t: int, p: int, message: str) -> Cluster:
        """The lock ends with this step, because the locks are those of the newest numbered change."""
        head = s.partitions[p].head
        seen = dict(head.intents)[t]
        writes = message == "apply" and p in self.scenario.transactions[t].writes
        return s.with_change(p, value=seen + 1 if writes else head.value, intents=head.intents - {(t, seen)})

    def finish_steps(self, s: Cluster, t: int, p: int) -> Steps:
        partition = s.partitions[p]
        attempt = s.attempts[t]
        if t in dict(partition.head.intents):
            for message in sorted(attempt.sent):
                yield f"P{p} gets the {message} of T{t}", self.finished(s, t, p, message)
            answer, answered = self.answer_to_push(s, t)
            if answer:
                yield f"P{p} pushes T{t} and gets the {answer}", self.finished(answered, t, p, answer)
        elif "apply" in attempt.sent and p not in attempt.applied:
            if t not in dict(partition.data.intents) or not self.has("apply_answer_waits"):
                yield f"P{p} confirms the apply of T{t}", s.with_attempt(t, applied=attempt.applied | {p})

    def answer_to_push(self, s: Cluster, t: int) -> tuple[str, Cluster]:
        """The answer is empty while the push waits."""
        home = s.partitions[self.scenario.transactions[t].home]
        if not home.has_lease:
            return "", s
        if t in home.memory.decisions:
            is_pending = any(change.commits == t for change in home.pending)
            if is_pending and self.has("apply_after_commit"):
                return "", s
            return "apply", s.with_sent(t, "apply")
        if t in home.memory.open and self.has("push_closes_id"):
            s = self.closed(s, t, home.primary)
        return "release", s.with_sent(t, "release")

    def home_steps(self, s: Cluster, t: int) -> Steps:
        transaction = self.scenario.transactions[t]
        p = transaction.home
        home = s.partitions[p]
        if not self.has("only_primary_answers") and home.memories[1 - home.primary] == Memory():
            yield f"the other process of P{p} answers a push of T{t}", s.with_sent(t, "release")
        answer, answered = self.answer_to_push(s, t)
        if answer == "apply":
            yield f"P{p} repeats the apply of T{t}", answered
        if answer == "release":
            yield f"P{p} answers a push of T{t} with a release", answered
        if not home.has_lease:
            return
        if t in home.memory.decisions:
            needed = len(transaction.participants) if self.has("all_applied") else 1
            if len(s.attempts[t].applied) >= needed:
                remaining = home.memory.decisions - {t}
                yield f"P{p} drops the decision of T{t}", s.with_memory(p, home.primary, decisions=remaining)
        elif t in home.head.decisions:
            yield f"P{p} erases the decision of T{t}", s.with_change(p, decisions=home.head.decisions - {t})

    def replicated(self, s: Cluster, p: int) -> Cluster:
        """Commits the oldest pending change."""
        pending = s.partitions[p].pending
        data, t = pending[0]
        s = s.with_partition(p, data=data, pending=pending[1:])
        if t is None:
            return s
        if s.attempts[t].phase == "aborted":
            return s._replace(fault=f"T{t} is aborted and takes effect")
        if any(value != s.table[key] for key, value in s.attempts[t].votes):
            return s._replace(fault=f"T{t} has read an old value")
        writes = self.scenario.transactions[t].writes
        return s._replace(table=tuple(value + (key in writes) for key, value in enumerate(s.table)))

    def failed_over(self, s: Cluster, p: int) -> Cluster:
        """The former primary may be paused, so it notices nothing unless it has lost its lease before."""
        partition = s.partitions[p]
        if all(transaction.home != p for transaction in self.scenario.transactions):
            return s.with_partition(p, pending=(), has_lease=True)
        successor = 1 - partition.primary
        memory = partition.memories[successor]
        if self.has("term_closes_ids"):
            memory = memory._replace(open=NOTHING)
        if self.has("term_drops_decisions"):
            memory = memory._replace(decisions=NOTHING)
        if self.has("term_loads_decisions"):
            memory = memory._replace(decisions=memory.decisions | partition.data.decisions)
        memories = replaced(partition.memories, successor, memory)
        return s.with_partition(p, pending=(), memories=memories, primary=successor, has_lease=True)

    def partition_steps(self, s: Cluster, p: int) -> Steps:
        partition = s.partitions[p]
        if partition.pending:
            yield f"P{p} replicates", self.replicated(s, p)
        if not partition.has_lease:
            yield f"P{p} regains its lease", s.with_partition(p, has_lease=True)
        if not s.faults_left:
            return
        s = s._replace(faults_left=s.faults_left - 1)
        if partition.has_lease and self.scenario.loses_leases:
            stopped = s.with_partition(p, has_lease=False)
            if self.has("stop_closes_ids"):
                stopped = stopped.with_memory(p, partition.primary, open=NOTHING)
            if not self.has("stop_keeps_decisions"):
                stopped = stopped.with_memory(p, partition.primary, decisions=partition.data.decisions)
            yield f"P{p} loses its lease", stopped
        yield f"P{p} fails over and keeps 0", self.failed_over(s, p)
        for count in range(1, len(partition.pending) + 1):
            s = self.replicated(s, p)
            yield f"P{p} fails over and keeps {count}", self.failed_over(s, p)

    def fault(self, s: Cluster) -> str:
        if s.fault:
            return s.fault
        for p, partition in enumerate(s.partitions):
            if partition.head.value == s.table[p] or not partition.has_lease:
                continue
            is_dirty = partition.head.value != partition.data.value
            is_locked = self.has_intent_to_write(partition.head, p)
            if not (is_dirty and self.has("read_waits_for_key")) and not (is_locked and self.has("read_waits")):
                return f"a read at P{p} gets a wrong value"
            is_asked = any(p in attempt.prepares for attempt in s.attempts)
            if is_asked and not partition.head.intents and not (is_dirty and self.has("failed_condition_waits")):
                return f"a condition at P{p} fails for a wrong value"
        is_still = not any(partition.pending or partition.memory.decisions for partition in s.partitions)
        if is_still and tuple(partition.data.value for partition in s.partitions) != s.table:
            return "an export has half a transaction"
        return ""

    def lack_of_progress(self, graph: Graph) -> tuple[Any, str] | None:
        reverse = predecessors(graph)
        stack = [s for s in graph if not any(p.pending or p.data.intents or p.data.decisions for p in s.partitions)]
        can_end = set(stack)
        while stack:
            for name, earlier in reverse[stack.pop()]:
                verb = name.split()[1]
                is_allowed = verb in self.CLEAN_UP and (verb != "pushes" or self.has("periodic_push"))
                if is_allowed and earlier not in can_end:
                    can_end.add(earlier)
                    stack.append(earlier)
        return next(((s, "an intent or a decision stays for ever") for s in graph if s not in can_end), None)


# Wound-wait


class Plan(NamedTuple):
    """`keys` has the names of the transaction's keys in each partition, one letter for each key."""

    home: int
    keys: tuple[str, ...]


class Part(NamedTuple):
    """The prepare, commit, intent or finish of transaction `t` in partition `p`. A finish applies or releases."""

    t: int
    p: int
    is_of_former_attempt: bool = False

    def __str__(self) -> str:
        return f"{'the former ' if self.is_of_former_attempt else ''}T{self.t} at P{self.p}"


class Locks(NamedTuple):
    """A phase is "idle", "open" or "done". `ranking` has the transactions by priority, the oldest first."""

    phases: tuple[str, ...]
    ranking: tuple[int, ...]
    requests: frozenset[Part] = NOTHING
    finishes: frozenset[Part] = NOTHING
    intents: frozenset[Part] = NOTHING
    parked: tuple[Part, ...] = ()
    fault: str = ""


class Wounds(Model):
    """There are no faults, timeouts or periodic pushes. T0 has the earliest first attempt, and all keys are written.

    A parked request pushes every intent that blocks it, also one that is stored later. The coordinator learns of a
    wound at once. A retry waits until only one former attempt has traces left, which keeps the states finite.
    """

    def start(self) -> Locks:
        count = len(self.scenario)
        return Locks(("idle",) * count, tuple(range(count)))

    def prepares(self, t: int) -> frozenset[Part]:
        plan = self.scenario[t]
        return frozenset(Part(t, p) for p, keys in enumerate(plan.keys) if keys and p != plan.home)

    def is_commit(self, part: Part) -> bool:
        return part.p == self.scenario[part.t].home

    def conflicts(self, a: Part, b: Part) -> bool:
        return a.p == b.p and any(key in self.scenario[a.t].keys[a.p] for key in self.scenario[b.t].keys[b.p])

    def is_open(self, s: Locks, part: Part) -> bool:
        return s.phases[part.t] == "open" and not part.is_of_former_attempt

    def is_older(self, s: Locks, a: Part, b: Part) -> bool:
        return s.ranking.index(a.t) < s.ranking.index(b.t)

    def must_wait(self, s: Locks, request: Part) -> bool:
        if any(self.conflicts(request, intent) for intent in s.intents):
            return True
        if self.is_commit(request) or not self.has("prepare_yields_to_older"):
            return False
        if not self.has("prepare_passes_younger"):
            return any(self.conflicts(request, other) for other in s.parked[: s.parked.index(request)])
        return any(self.conflicts(request, other) and self.is_older(s, other, request) for other in s.parked)

    def after_commit(self, s: Locks, request: Part) -> Locks:
        if not self.is_open(s, request):
            return s
        prepares = self.prepares(request.t)
        if not prepares <= s.intents:
            return s._replace(fault=f"T{request.t} commits without its intent")
        return s._replace(phases=replaced(s.phases, request.t, "done"), finishes=s.finishes | prepares)

    def after_prepare(self, s: Locks, request: Part) -> Locks:
        s = s._replace(intents=s.intents | {request})
        if not self.is_open(s, request):
            return s._replace(finishes=s.finishes | {request}) if self.has("late_vote_is_released") else s
        if not self.prepares(request.t) <= s.intents:
            return s
        commit = Part(request.t, self.scenario[request.t].home)
        return s._replace(requests=s.requests | {commit})

    def resumed(self, s: Locks) -> Locks:
        """Runs the parked requests that need not wait, in their order."""
        for index, request in enumerate(s.parked):
            if self.must_wait(s, request):
                continue
            s = s._replace(parked=s.parked[:index] + s.parked[index + 1 :])
            if self.is_commit(request):
                return self.resumed(self.after_commit(s, request))
            return self.resumed(self.after_prepare(s, request))
        return s._replace(parked=tuple(sorted(s.parked, key=lambda part: part.p)))

    def begun(self, s: Locks, t: int) -> Locks:
        def aged(part: Part) -> Part:
            return part._replace(is_of_former_attempt=True) if part.t == t else part

        if self.has("retry_has_new_id"):
            s = s._replace(requests=frozenset(map(aged, s.requests)), finishes=frozenset(map(aged, s.finishes)))
            s = s._replace(intents=frozenset(map(aged, s.intents)), parked=tuple(map(aged, s.parked)))
        return s._replace(phases=replaced(s.phases, t, "open"), requests=s.requests | self.prepares(t))

    def wounded(self, s: Locks, t: int, by: int) -> Locks:
        if by > t:
            return s._replace(fault=f"T{t} yields to a later transaction, so a series of those can starve it")
        if not self.has("retry_keeps_priority"):
            others = [other for other in s.ranking if other != t]
            s = s._replace(ranking=(*others, t))
        return s._replace(phases=replaced(s.phases, t, "idle"), finishes=s.finishes | self.prepares(t))

    def may_wound(self, s: Locks, request: Part, intent: Part) -> bool:
        if not self.has("commit_wounds" if self.is_commit(request) else "prepare_wounds"):
            return False
        return self.is_older(s, request, intent) or not self.has("only_older_wounds")

    def push_steps(self, s: Locks, request: Part, intent: Part) -> Steps:
        if self.is_open(s, intent):
            if self.may_wound(s, request, intent):
                yield f"{request} wounds T{intent.t}", self.wounded(s, intent.t, request.t)
        elif intent not in s.finishes:
            yield f"{request} pushes {intent}", s._replace(finishes=s.finishes | {intent})

    def steps(self, s: Locks) -> Steps:
        parts = (*s.requests, *s.finishes, *s.intents, *s.parked)
        for t, phase in enumerate(s.phases):
            if phase == "idle" and not any(part.t == t and part.is_of_former_attempt for part in parts):
                yield f"T{t} begins", self.begun(s, t)
        for request in sorted(s.requests):
            arrived = s._replace(requests=s.requests - {request}, parked=(*s.parked, request))
            yield f"{'commit' if self.is_commit(request) else 'prepare'} of {request}", self.resumed(arrived)
        for finish in sorted(s.finishes):
            arrived = s._replace(finishes=s.finishes - {finish}, intents=s.intents - {finish})
            yield f"finish of {finish}", self.resumed(arrived)
        for request in s.parked:
            for intent in sorted(s.intents):
                if self.conflicts(request, intent):
                    yield from self.push_steps(s, request, intent)

    def lack_of_progress(self, graph: Graph) -> tuple[Any, str] | None:
        for s, steps in graph.items():
            if not steps and any(phase != "done" for phase in s.phases):
                return s, "deadlock"
            if not steps and s.intents:
                return s, "an intent stays until a timeout"
        before_cycles = without_dead_ends(graph)
        backwards = without_dead_ends(predecessors(before_cycles))
        loops = predecessors(backwards)
        for s in graph:
            cycle = fair_cycle(graph, loops, s) if s in loops else ""
            if cycle:
                return s, f"livelock, which repeats [{cycle}]"
        return None


def without_dead_ends(graph: Graph) -> Graph:
    """The states from which a cycle can be reached, and the steps between them."""
    reverse = predecessors(graph)
    exits = {state: len(steps) for state, steps in graph.items()}
    stack = [state for state in {**reverse, **graph} if not exits.get(state)]
    while stack:
        for _, earlier in reverse[stack.pop()]:
            exits[earlier] -= 1
            if not exits[earlier]:
                stack.append(earlier)
    return {state: [step for step in steps if exits.get(step[1])] for state, steps in graph.items() if exits[state]}


def fair_cycle(graph: Graph, loops: Graph, first: Any) -> str:
    """The shortest cycle through `first` that does not delay a step for ever. A step is owed while it is possible."""
    start = (first, frozenset(name for name, _ in graph[first]))
    paths = {start: ()}
    queue = deque([start])
    while queue:
        state, owed = queue.popleft()
        for name, following in loops[state]:
            path = (*paths[state, owed], name)
            still_owed = (owed - {name}) & {possible for possible, _ in graph[following]}
            if following == first and not still_owed:
                return "; ".join(path)
            if (following, still_owed) not in paths:
                paths[following, still_owed] = path
                queue.append((following, still_owed))
    return ""


# The holds of scripts

PARTITION_OF = {"a": 0, "b": 0, "c": 1, "d": 1, "e": 2}


def parts_of(keys: str) -> dict[int, str]:
    """The keys by their partition. The first partition is the home."""
    partitions = dict.fromkeys(PARTITION_OF[key] for key in keys)
    return {p: "".join(key for key in keys if PARTITION_OF[key] == p) for p in partitions}


class Job(NamedTuple):
    """A script reads all its `keys` first, in the batches `reads`. Any other job is a plain write or a transaction.

    A round of scripts `unclaims` its keys after a failed commit. A `MULTI` keeps its holds for the next attempt.
    """

    keys: str
    writes: str
    reads: tuple[str, ...] = ()
    unclaims: bool = False


class HoldsScenario(NamedTuple):
    """The oldest job comes first. The jobs after `hero` repeat until it has ended, and the others run once."""

    jobs: tuple[Job, ...]
    hero: int = 0
    faults: int = 0


class Request(NamedTuple):
    """The kind is "read", "check", "validation", "write", "prepare", "commit" or "unclaim".

    A check is the first round of a commit that only reads. A write is a commit within one partition. An unclaim reads
    one key, only to end the hold. Nobody awaits a late request.
    """

    t: int
    p: int
    kind: str
    keys: str
    has_claim: bool
    ends_claim: bool
    is_late: bool = False

    def __str__(self) -> str:
        return f"the {'late ' if self.is_late else ''}{self.kind} of T{self.t} at P{self.p}"


class Intent(NamedTuple):
    """The `finish` is "apply" or "release" once it is in flight."""

    t: int
    p: int
    keys: str
    finish: str = ""


class Run(NamedTuple):
    """The phase is the kind of the requests in flight, or "idle", "wounded" or "failed".

    `batch` counts the finished reads. `fresh` has the keys whose stored version is still the one that was read.
    """

    phase: str = "idle"
    batch: int = 0
    fresh: frozenset[str] = NOTHING


class Contest(NamedTuple):
    """`holds` has pairs of a script and a key. The hero may have `conflicts_left` more conflicts."""

    runs: tuple[Run, ...]
    faults_left: int
    conflicts_left: int
    requests: frozenset[Request] = NOTHING
    parked: tuple[Request, ...] = ()
    intents: frozenset[Intent] = NOTHING
    holds: frozenset[tuple[int, str]] = NOTHING
    fault: str = ""

    def with_run(self, t: int, **fields: Any) -> Contest:
        return self._replace(runs=replaced(self.runs, t, self.runs[t]._replace(**fields)))

    def with_end(self, t: int) -> Contest:
        return self._replace(runs=replaced(self.runs, t, Run()))

    def with_stored(self, keys: set[str]) -> Contest:
        return self._replace(runs=tuple(run._replace(fresh=run.fresh - keys) for run in self.runs))

    def with_finish(self, t: int, finish: str) -> Contest:
        intents = (each._replace(finish=finish) if each.t == t and not each.finish else each for each in self.intents)
        return self._replace(intents=frozenset(intents))

    def without_hold(self, t: int, p: int) -> Contest:
        return self._replace(holds=frozenset(each for each in self.holds if (each[0], PARTITION_OF[each[1]]) != (t, p)))

    def without_parked(self, request: Request) -> Contest:
        return self._replace(parked=tuple(each for each in self.parked if each != request))


class Holds(Model):
    """A script begins with its third attempt, because the first two claim nothing and are ordinary transactions.

    Time passes only in faults: a hold expires, a plain write stops yielding, or a partition fails over. Each fault and
    each older job may cost the hero one conflict for each batch that it reads. Answers arrive at once, and a parked
    request is its own claim. Stuck intents are left out, and so is the snapshot that takes intents: a snapshot reads
    again after each conflict.
    """

    # Progress must not depend on these steps.
    OPTIONAL = ("begins", "expires", "stops yielding", "fails over")

    def start(self) -> Contest:
        jobs, hero, faults = self.scenario
        s = Contest((Run(),) * len(jobs), faults + self.more, conflicts_left=hero * self.conflicts_per_cause())
        for t in range(hero + 1):
            s = self.continued(s, t)
        return s

    def conflicts_per_cause(self) -> int:
        return len(self.scenario.jobs[self.scenario.hero].reads)

    # The clients and coordinators

    def sent(self, s: Contest, t: int, kind: str, parts: dict[int, str]) -> Contest:
        job = self.scenario.jobs[t]
        has_claim = bool(job.reads)
        ends_claim = has_claim and s.runs[t].batch == len(job.reads)
        if kind == "check" and len(parts) > 1 and self.has("last_round_ends_hold"):
            ends_claim = False
        if kind == "validation":
            has_claim = self.has("last_round_ends_hold" if ends_claim else "validation_has_claim")
        requests = {Request(t, p, kind, keys, has_claim, has_claim and ends_claim) for p, keys in parts.items()}
        return s.with_run(t, phase=kind)._replace(requests=s.requests | requests)

    def unclaimed(self, s: Contest, t: int, is_late: bool) -> Contest:
        parts = parts_of(self.scenario.jobs[t].keys)
        requests = {Request(t, p, "unclaim", keys[0], True, True, is_late) for p, keys in parts.items()}
        return s.with_run(t, phase="unclaim")._replace(requests=s.requests | requests)

    def current_parts(self, s: Contest, t: int) -> dict[int, str]:
        job = self.scenario.jobs[t]
        return parts_of((*job.reads, job.keys)[s.runs[t].batch])

    def continued(self, s: Contest, t: int) -> Contest:
        """Sends the next read of a job, or begins its commit."""
        job = self.scenario.jobs[t]
        parts = self.current_parts(s, t)
        if s.runs[t].batch < len(job.reads):
            return self.sent(s, t, "read", parts)
        if not job.writes and len(job.reads) == 1:
            s = self.unclaimed(s, t, is_late=True) if self.has("snapshot_unclaims") else s
            return s.with_end(t)
        if not job.writes:
            return self.sent(s, t, "check", parts)
        if len(parts) == 1:
            return self.sent(s, t, "write", parts)
        return self.sent(s, t, "prepare", dict(list(parts.items())[1:]))

    def after_conflict(self, s: Contest, t: int) -> Contest:
        """A snapshot repeats its own read. After a failed commit, the script begins again."""
        if t == self.scenario.hero:
            if not s.conflicts_left:
                return s._replace(fault=f"T{t} has more conflicts than faults and older jobs explain")
            s = s._replace(conflicts_left=s.conflicts_left - 1)
        job = self.scenario.jobs[t]
        if s.runs[t].batch < len(job.reads):
            return self.continued(s, t)
        s = s.with_run(t, batch=0, fresh=NOTHING)
        if job.unclaims:
            return self.advanced(self.unclaimed(s, t, is_late=not self.has("retry_awaits_unclaim")), t)
        return self.continued(s, t)

    def advanced(self, s: Contest, t: int) -> Contest:
        """Takes the next step of a job if it has all its answers."""
        run = s.runs[t]
        if run.phase == "idle" or any(each.t == t and not each.is_late for each in (*s.requests, *s.parked)):
            return s
        parts = self.current_parts(s, t)
        if run.phase == "failed":
            return self.after_conflict(s, t)
        if run.phase in ("wounded", "unclaim"):
            return self.continued(s, t)
        if run.phase == "prepare":
            return self.sent(s, t, "commit", dict(list(parts.items())[:1]))
        if run.phase in ("read", "check") and len(parts) > 1:
            return self.sent(s, t, "validation", parts)
        if run.batch < len(self.scenario.jobs[t].reads):
            return self.continued(s.with_run(t, batch=run.batch + 1), t)
        return s.with_end(t)

    def failed(self, s: Contest, request: Request) -> Contest:
        def late(each: Request) -> Request:
            return each._replace(is_late=True) if each.t == request.t else each

        s = s.with_finish(request.t, "release").with_run(request.t, phase="failed")
        if request.kind == "validation" or self.has("failure_awaits_answers"):
            return s
        return s._replace(requests=frozenset(map(late, s.requests)), parked=tuple(map(late, s.parked)))

    def wounded(self, s: Contest, t: int) -> Contest:
        def remains(each: Request) -> bool:
            return each.t != t or each.kind != "commit"

        s = s._replace(requests=frozenset(filter(remains, s.requests)), parked=tuple(filter(remains, s.parked)))
        return self.advanced(s.with_finish(t, "release").with_run(t, phase="wounded"), t)

    # The primaries

    def written(self, request: Request | Intent) -> set[str]:
        if isinstance(request, Request) and request.kind not in ("write", "prepare", "commit"):
            return set()
        return set(request.keys) & set(self.scenario.jobs[request.t].writes)

    def priority(self, request: Request | Intent) -> int:
        """The lower one is older. A plain validation is as young as its arrival."""
        jobs = self.scenario.jobs
        is_plain_validation = isinstance(request, Request) and request.kind == "validation" and not request.has_claim
        is_renewed = jobs[request.t].reads and not self.has("commit_keeps_priority") and self.written(request)
        return request.t + len(jobs) if is_plain_validation or is_renewed else request.t

    def blocker(self, s: Contest, request: Request) -> Intent | None:
        """A request meets only the first intent that blocks it."""
        for key in request.keys:
            for intent in s.intents:
                if key not in intent.keys:
                    continue
                if request.kind == "prepare" or key in self.written(request) or key in self.written(intent):
                    return intent
        return None

    def is_plain(self, request: Request) -> bool:
        return not request.has_claim and request.kind not in ("prepare", "commit")

    def claims_while_parked(self, request: Request) -> bool:
        if self.is_plain(request):
            return len(request.keys) > 1 and self.has("waiter_claims")
        return request.kind in ("prepare", "commit")

    def wounds(self, request: Request, intent: Intent) -> bool:
        if intent.finish or self.priority(request) >= self.priority(intent):
            return False
        if self.is_plain(request):
            return len(request.keys) > 1 and self.has("waiter_wounds")
        return request.kind in ("prepare", "commit") or self.has("holder_wounds")

    def yields_to_hold(self, s: Contest, request: Request) -> bool:
        if request.kind == "prepare":
            keys = set(request.keys) if self.has("prepare_yields_to_hold") else set()
        elif request.kind == "commit":
            keys = self.written(request) if self.has("commit_yields_to_hold") else set()
        elif self.is_plain(request):
            keys = self.written(request) if self.has("write_yields_to_hold") else set()
        elif request.ends_claim:
            keys = self.written(request) if self.has("holder_write_yields") else set()
        else:
            keys = set(request.keys) if self.has("holder_read_yields") else set()
        holders = {t for t, key in s.holds if key in keys}
        if request.t in holders and request.kind == "prepare" and not self.has("own_hold_is_younger"):
            return True
        if holders - {request.t} and not self.has("only_older_hold_counts"):
            return True
        return any(t < self.priority(request) for t in holders)

    def yields_to_claim(self, s: Contest, request: Request) -> bool:
        if request.kind != "prepare":
            return False
        older = (each for each in s.parked if self.priority(each) < self.priority(request))
        return any(self.claims_while_parked(each) and set(each.keys) & set(request.keys) for each in older)

    def must_wait(self, s: Contest, request: Request) -> bool:
        return bool(self.blocker(s, request)) or self.yields_to_hold(s, request) or self.yields_to_claim(s, request)

    def with_hold(self, s: Contest, request: Request) -> Contest:
        is_further = any(t == request.t and PARTITION_OF[key] == request.p for t, key in s.holds)
        if not self.has("read_holds") or (is_further and not self.has("further_keys_are_held")):
            return s
        return s._replace(holds=s.holds | {(request.t, key) for key in request.keys})

    def while_waiting(self, s: Contest, request: Request) -> Contest:
        if not request.has_claim:
            return s
        if not request.ends_claim:
            return self.with_hold(s, request) if self.has("waiting_read_holds") else s
        if request.kind in ("check", "validation", "unclaim"):
            return s.without_hold(request.t, request.p)
        if not self.has("waiting_write_holds" if request.kind == "write" else "waiting_part_keeps_hold"):
            return s.without_hold(request.t, request.p)
        return self.with_hold(s, request) if request.kind == "write" else s

    def committed(self, s: Contest, request: Request) -> Contest:
        """A write takes effect with its commit, and so before its apply changes the version."""
        job = self.scenario.jobs[request.t]
        unapplied = {key for intent in s.intents if intent.finish == "apply" for key in self.written(intent)}
        if job.reads and not set(job.keys) <= s.runs[request.t].fresh - unapplied:
            return s._replace(fault=f"T{request.t} has read an old value")
        return s.with_stored(self.written(request)).with_finish(request.t, "apply")

    def executed(self, s: Contest, request: Request) -> Contest:
        t, kind = request.t, request.kind
        run = s.runs[t]
        if request.has_claim and not request.ends_claim:
            s = self.with_hold(s, request)
        elif request.ends_claim and self.has(f"{kind if kind in ('prepare', 'commit') else 'write'}_ends_hold"):
            s = s.without_hold(t, request.p)
        is_awaited = run.phase == kind and not request.is_late
        if kind == "unclaim":
            return s
        if kind == "read":
            return s.with_run(t, fresh=run.fresh | set(request.keys))
        has_guards = self.scenario.jobs[t].reads and (kind == "validation" or self.has("versions_decide"))
        if has_guards and not request.is_late and not set(request.keys) <= run.fresh:
            return self.failed(s, request) if is_awaited else s
        if kind == "prepare":
            return s._replace(intents=s.intents | {Intent(t, request.p, request.keys, "" if is_awaited else "release")})
        return self.committed(s, request) if kind in ("write", "commit") else s

    def answered(self, s: Contest, request: Request) -> Contest:
        return self.advanced(self.executed(s.without_parked(request), request), request.t)

    def resumed(self, s: Contest) -> Contest:
        """Runs the parked requests again, in their order, until all must wait."""
        holds = s.holds
        for request in s.parked:
            if not self.must_wait(s, request):
                return self.resumed(self.answered(s, request))
            s = self.while_waiting(s, request)
        if holds - s.holds:
            return self.resumed(s)
        return s._replace(parked=tuple(sorted(s.parked, key=lambda request: request.p)))

    def failed_over(self, s: Contest, p: int) -> Contest:
        """The intents stay. The parked requests are sent again, and so are the open transactions of this home."""
        lost = tuple(request for request in s.parked if request.p == p)
        s = s._replace(requests=s.requests.union(lost), parked=tuple(each for each in s.parked if each.p != p))
        for t, job in enumerate(self.scenario.jobs):
            s = s.without_hold(t, p)
            if PARTITION_OF[job.keys[0]] == p and s.runs[t].phase in ("prepare", "commit"):
                s = self.wounded(s, t)
        return s

    def fault_steps(self, s: Contest) -> Steps:
        s = s._replace(faults_left=s.faults_left - 1, conflicts_left=s.conflicts_left + self.conflicts_per_cause())
        for t, p in sorted({(t, PARTITION_OF[key]) for t, key in s.holds}):
            yield f"the hold of T{t} at P{p} expires", s.without_hold(t, p)
        for request in s.parked:
            if self.is_plain(request) and not self.blocker(s, request):
                yield f"{request} stops yielding", self.answered(s, request)
        for p in sorted({PARTITION_OF[key] for _, key in s.holds}):
            yield f"P{p} fails over", self.failed_over(s, p)

    def events(self, s: Contest) -> Steps:
        hero = self.scenario.hero
        for t in range(hero + 1, len(s.runs)):
            # A repeated job has the same priority here, so it must not meet its own late unclaims.
            has_requests = any(each.t == t for each in (*s.requests, *s.parked))
            if s.runs[t].phase == "idle" and s.runs[hero].phase != "idle" and not has_requests:
                yield f"T{t} begins", self.continued(s, t)
        for request in sorted(s.requests):
            parked = s.parked if request in s.parked else (*s.parked, request)
            yield f"{request} arrives", s._replace(requests=s.requests - {request}, parked=parked)
        for intent in sorted(s.intents):
            if intent.finish:
                stored = s.with_stored(self.written(intent)) if intent.finish == "apply" else s
                name = f"the {intent.finish} of T{intent.t} at P{intent.p} arrives"
                yield name, stored._replace(intents=s.intents - {intent})
        for request in s.parked:
            blocker = self.blocker(s, request)
            if blocker and self.wounds(request, blocker):
                yield f"{request} wounds T{blocker.t}", self.wounded(s, blocker.t)
        if s.faults_left:
            yield from self.fault_steps(s)

    def steps(self, s: Contest) -> Steps:
        for name, following in self.events(s):
            yield name, self.resumed(following)

    def fault(self, s: Contest) -> str:
        if s.fault or s.requests or any(intent.finish for intent in s.intents):
            return s.fault
        if any(not name.endswith(self.OPTIONAL) for name, _ in self.events(s._replace(faults_left=0))):
            return ""
        if s.parked:
            return "only an expiry ends the wait of " + " and ".join(map(str, s.parked))
        return "a hold outlasts its script" if s.holds else ""

    def lack_of_progress(self, graph: Graph) -> tuple[Any, str] | None:
        """A run can stay in a component for ever unless a step is always possible there, and always leads out."""
        for component in components(graph):
            inner = {name for s in component for name, following in graph[s] if following in component}
            if not inner:
                continue
            always = set.intersection(*({name for name, _ in graph[s]} for s in component))
            if all(name.endswith(self.OPTIONAL) for name in always - inner):
                first = next(s for s in graph if s in component)
                return first, f"T{self.scenario.hero} starves while other steps repeat"
        return None


def components(graph: Graph) -> Iterator[set]:
    """The strongly connected components, by Kosaraju's algorithm. The first state must reach all others."""
    first = next(iter(graph))
    unassigned = {first}
    path = [(first, iter(graph[first]))]
    finished = []
    while path:
        following = next((state for _, state in path[-1][1] if state not in unassigned), None)
        if following is None:
            finished.append(path.pop()[0])
        else:
            unassigned.add(following)
            path.append((following, iter(graph[following])))
    reverse = predecessors(graph)
    for root in reversed(finished):
        component = set()
        stack = [root]
        while stack:
            state = stack.pop()
            if state in unassigned:
                unassigned.remove(state)
                component.add(state)
                stack.extend(earlier for _, earlier in reverse[state])
        if component:
            yield component


# Reads and validations of one key


class Answer(NamedTuple):
    """The version 0 means that the key is absent. The term and the position are then its absence mark."""

    version: int
    term: int = 0
    position: int = 0


class Log(NamedTuple):
    """One partition, with a backup that reads. Further backups may lag, so a failover may lose what this one has.

    The backup has the first `received` changes, and has forgotten what it saw in the first `forgotten` ones. One
    transaction `intends` to put or erase the key. `version` is the specification, and `first` the first round's answer.
    """

    changes_left: int
    faults_left: int
    changes: tuple[str, ...] = ()
    committed: int = 0
    received: int = 0
    forgotten: int = 0
    term: int = 0
    has_grant: bool = True
    intends: str = ""
    outcome: str = ""
    version: int = 0
    first: Answer | None = None
    has_changed: bool = False


class ReadsScenario(NamedTuple):
    changes: int
    has_intent: bool
    faults: int = 1


class Reads(Model):
    """A version is the position of the put, or of its prepare, so a failover reuses versions and positions.

    The backup knows at once what is committed, which only permits more reads. The end of a grant has its own model,
    backup_reads.py. Erases of other keys in the hash bucket are left out, because they only fail more validations.
    """

    def start(self) -> Log:
        return Log(self.scenario.changes + self.more, self.scenario.faults)

    def stored_version(self, s: Log, length: int) -> int:
        version = 0
        for position, change in enumerate(s.changes[:length], 1):
            if change == "put":
                version = position
            elif change == "apply put":
                version = s.changes.index("prepare") + 1
            elif change.endswith("erase"):
                version = 0
        return version

    def shows_intent(self, changes: tuple[str, ...]) -> bool:
        return "prepare" in changes and not any(change.startswith(("apply", "release")) for change in changes)

    def readers(self, s: Log, waits_for_intent: bool) -> Iterator[tuple[str, int, int]]:
        """The copies that may answer, each with the number of changes that it has forgotten and that it has."""
        copies = [("primary", 0, len(s.changes))]
        if s.has_grant:
            copies.append(("backup", s.forgotten, s.received))
        for name, forgotten, length in copies:
            is_dirty = any(change.endswith(("put", "erase")) for change in s.changes[s.committed : length])
            minds_intent = waits_for_intent and (name == "primary" or self.has("backup_forwards"))
            if not is_dirty and not (minds_intent and self.shows_intent(s.changes[forgotten:length])):
                yield name, forgotten, length

    def is_valid(self, s: Log, forgotten: int, length: int) -> bool:
        if self.stored_version(s, length) != s.first.version:
            return False
        if s.first.version:
            return True
        if s.term != s.first.term and self.has("mark_has_term"):
            return False
        if forgotten > s.first.position and self.has("forgotten_erases_count"):
            return False
        later = s.changes[max(forgotten, s.first.position) : length]
        if "erase" in later and self.has("erases_count"):
            return False
        return not ("apply erase" in later and self.has("applied_erases_count"))

    def fault(self, s: Log) -> str:
        for name, _, length in self.readers(s, True):
            if self.stored_version(s, length) != s.version:
                return f"the {name} reads a wrong value"
        if s.has_changed:
            for name, forgotten, length in self.readers(s, self.has("validation_waits")):
                if self.is_valid(s, forgotten, length):
                    return f"the {name} validates a key that has changed"
        return ""

    def with_version(self, s: Log, version: int) -> Log:
        has_changed = s.first is not None and version != s.version
        return s._replace(version=version, has_changed=s.has_changed or has_changed)

    def with_commit(self, s: Log) -> Log:
        change = s.changes[s.committed]
        s = s._replace(committed=s.committed + 1)
        if change in ("put", "erase"):
            return self.with_version(s, self.stored_version(s, s.committed))
        return s

    def write_steps(self, s: Log) -> Steps:
        def numbered(change: str) -> Log:
            return s._replace(changes=(*s.changes, change), changes_left=s.changes_left - 1)

        if not self.scenario.has_intent:
            yield "write another key", numbered("other")
        if self.shows_intent(s.changes):
            if s.outcome == "committed":
                yield "apply", numbered(f"apply {s.intends}")
            else:
                yield "release", numbered("release")._replace(outcome="aborted")
            return
        for change in ("put", "erase") if self.stored_version(s, len(s.changes)) else ("put",):
            yield change, numbered(change)
            if self.scenario.has_intent and not s.intends:
                yield f"prepare to {change}", numbered("prepare")._replace(intends=change)

    def may_grant(self, s: Log) -> bool:
        if self.shows_intent(s.changes):
            return not self.has("no_grant_with_intent")
        return not self.shows_intent(s.changes[: s.committed]) or not self.has("grant_waits_for_erase")

    def fault_steps(self, s: Log) -> Steps:
        s = s._replace(faults_left=s.faults_left - 1, has_grant=False)
        yield "the backup restarts", s._replace(forgotten=s.received)
        for kept in range(s.committed, len(s.changes) + 1):
            if kept > s.committed:
                s = self.with_commit(s)
            successor = s._replace(changes=s.changes[:kept], received=kept, forgotten=kept, term=s.term + 1)
            yield f"a failover keeps {kept}", successor

    def steps(self, s: Log) -> Steps:
        if s.changes_left:
            yield from self.write_steps(s)
        if s.faults_left:
            yield from self.fault_steps(s)
        if s.received < len(s.changes):
            yield "the backup receives", s._replace(received=s.received + 1)
        if s.committed < s.received:
            yield "commit", self.with_commit(s)
        if not s.outcome and "prepare" in s.changes[: s.committed]:
            version = s.changes.index("prepare") + 1 if s.intends == "put" else 0
            yield "the home decides", self.with_version(s._replace(outcome="committed"), version)
        if not s.has_grant and self.may_grant(s):
            yield "grant", s._replace(has_grant=True)
        if s.first is None:
            for name, _, length in self.readers(s, True):
                version = self.stored_version(s, length)
                answer = Answer(version) if version else Answer(0, s.term, length)
                yield f"the {name} answers round one", s._replace(first=answer)


# The two rounds of a snapshot


class Snapshot(NamedTuple):
    """`history` has the versions of all keys at each instant since the snapshot began."""

    history: tuple[tuple[int, ...], ...]
    seen: tuple[int | None, ...]
    validated: frozenset[int] = NOTHING


class Rounds(Model):
    """Each key is what `Reads` shows it to be: a read is linearizable, and a validation sees any change."""

    def start(self) -> Snapshot:
        return Snapshot(((0,) * self.scenario,), (None,) * self.scenario)

    def steps(self, s: Snapshot) -> Steps:
        versions = s.history[-1]
        may_validate = None not in s.seen or not self.has("rounds_in_order")
        for key, version in enumerate(versions):
            if len(s.history) <= 2 + self.more:
                yield f"write {key}", s._replace(history=(*s.history, replaced(versions, key, version + 1)))
            if s.seen[key] is None:
                yield f"read {key}", s._replace(seen=replaced(s.seen, key, version))
            elif may_validate and s.seen[key] == version:
                yield f"validate {key}", s._replace(validated=s.validated | {key})

    def fault(self, s: Snapshot) -> str:
        is_done = len(s.validated) == self.scenario
        return "the snapshot never existed" if is_done and s.seen not in s.history else ""


# The rounds of an export


class Exported(NamedTuple):
    """`values` has the transactions whose writes a partition shows. `cut` has them as they were at its hold.

    A partition is "running", "stopped" (its commits), "drained", "held" or "released". It is in `lapsed` if its commits
    have resumed early, after a timeout or a failover.
    """

    stages: tuple[str, ...]
    values: tuple[frozenset[int], ...]
    cut: tuple[frozenset[int], ...]
    lapsed: frozenset[int] = NOTHING


class Export(Model):
    """Transaction `t` has its home in partition `t`, and also writes in the next one. Each round awaits all answers."""

    def start(self) -> Exported:
        empty = (NOTHING,) * self.scenario
        return Exported(("running",) * self.scenario, empty, empty)

    def transaction_steps(self, s: Exported, t: int) -> Steps:
        participant = (t + 1) % self.scenario
        is_stopped = s.stages[t] not in ("running", "released") and t not in s.lapsed
        if t not in s.values[t]:
            if not (is_stopped and self.has("drain_stops_commits")):
                yield f"T{t} commits", s._replace(values=replaced(s.values, t, s.values[t] | {t}))
        elif t not in s.values[participant]:
            yield f"T{t} applies", s._replace(values=replaced(s.values, participant, s.values[participant] | {t}))
        if is_stopped:
            yield f"the stop of P{t} lapses", s._replace(lapsed=s.lapsed | {t})

    def export_steps(self, s: Exported, p: int) -> Steps:
        def at(stage: str) -> Exported:
            return s._replace(stages=replaced(s.stages, p, stage))

        stage = s.stages[p]
        has_decision = p in s.values[p] and p not in s.values[(p + 1) % self.scenario]
        if stage == "running":
            yield f"P{p} stops commits", at("stopped")
        if stage == "stopped" and not (has_decision and self.has("drain_waits")):
            yield f"P{p} has drained", at("drained")
        if stage == "drained" and set(s.stages) <= {"drained", "held"}:
            yield f"P{p} holds", at("held")._replace(cut=replaced(s.cut, p, s.values[p]))
        if stage == "held" and set(s.stages) <= {"held", "released"}:
            if s.values[p] == s.cut[p] and not (p in s.lapsed and self.has("release_confirms_stop")):
                yield f"P{p} confirms", at("released")

    def steps(self, s: Exported) -> Steps:
        for p in range(self.scenario):
            yield from self.transaction_steps(s, p)
            yield from self.export_steps(s, p)

    def fault(self, s: Exported) -> str:
        if set(s.stages) != {"released"}:
            return ""
        is_torn = any((t in s.cut[t]) != (t in s.cut[(t + 1) % self.scenario]) for t in range(self.scenario))
        return "the export has half a transaction" if is_torn else ""


# Scenarios and rules

TRANSFER = Transaction(0, (1,), (0, 1))
READS_AT_1 = Transaction(0, (1,), (0,))
WRITES_A = Job("a", "a")
WRITES_AB = Job("ab", "ab")
WRITES_C = Job("c", "c")
SCRIPT_AB = Job("ab", "ab", ("ab",))
SCRIPT_AC = Job("ac", "ac", ("ac",))
ROUND_AC = SCRIPT_AC._replace(unclaims=True)
SCENARIOS = {
    "three_partitions": (Commit, CommitScenario((Transaction(0, (1, 2), (0, 1, 2)),), 2, loses_leases=True)),
    "returning_home": (Commit, CommitScenario((TRANSFER,), 4, loses_leases=True)),
    "plain_write": (Commit, CommitScenario((TRANSFER, Transaction(1, (), (1,))), 2)),
    "one_home": (Commit, CommitScenario((TRANSFER, TRANSFER), 1)),
    "opposite_homes": (Commit, CommitScenario((TRANSFER, Transaction(1, (0,), (0, 1))), 1)),
    "write_skew": (Commit, CommitScenario((READS_AT_1, Transaction(1, (0,), (1,))), 1)),
    "reading_homes": (Commit, CommitScenario((Transaction(0, (1,), (1,)), Transaction(1, (0,), (0,))), 0)),
    "shared_read": (Commit, CommitScenario((READS_AT_1, Transaction(1, (0,), (0,))), 1)),
    "two_of_three": (Commit, CommitScenario((Transaction(0, (1, 2), (0, 1)), Transaction(2, (1,), (1, 2))), 0)),
    "crossed_prepares": (Wounds, (Plan(0, ("a", "b", "c")), Plan(0, ("d", "b", "c")))),
    "crossed_homes": (Wounds, (Plan(0, ("a", "b", "c")), Plan(1, ("a", "b", "c")))),
    "ring": (Wounds, (Plan(0, ("a", "b", "")), Plan(1, ("", "b", "c")), Plan(2, ("a", "", "c")))),
    "two_keys": (Wounds, (Plan(0, ("a", "bc", "")), Plan(0, ("d", "b", "")), Plan(2, ("", "c", "e")))),
    "queue": (Wounds, (Plan(2, ("a", "b", "e")), Plan(0, ("a", "c", "")), Plan(2, ("", "bc", "d")))),
    "hot_key": (Wounds, (Plan(0, ("a", "b", "")), Plan(0, ("c", "b", "")), Plan(2, ("", "b", "d")))),
    "script_and_writes": (Holds, HoldsScenario((SCRIPT_AC, WRITES_A, Job("cd", "cd")), faults=1)),
    "script_and_transaction": (Holds, HoldsScenario((SCRIPT_AC, Job("ac", "ac")), faults=1)),
    "script_between": (Holds, HoldsScenario((Job("ca", "ca"), SCRIPT_AC, Job("ac", "ac")), hero=1)),
    "script_and_homes": (Holds, HoldsScenario((SCRIPT_AB, Job("ad", "ad"), Job("ca", "ca"), Job("eb", "eb")))),
    "opposite_scripts": (Holds, HoldsScenario((Job("ac", "ac", ("a", "c")), Job("ca", "ca", ("c", "a"))), faults=1)),
    "three_scripts": (Holds, HoldsScenario((SCRIPT_AC, Job("ca", "c", ("ca",)), Job("a", "a", ("a",))))),
    "further_key": (Holds, HoldsScenario((Job("ab", "a", ("a", "b")), Job("b", "b", ("b",)), WRITES_A), faults=1)),
    "script_and_reader": (Holds, HoldsScenario((SCRIPT_AB, Job("ca", "c"), Job("b", "b")))),
    "part_and_reader": (Holds, HoldsScenario((Job("cab", "cab", ("cab",)), Job("da", "d"), Job("b", "b")))),
    "reading_script": (Holds, HoldsScenario((Job("ac", "", ("a", "c")), WRITES_A, WRITES_C), faults=1)),
    "snapshot_script": (Holds, HoldsScenario((Job("ac", "", ("ac",)), Job("ca", "ca"), WRITES_A), faults=1)),
    "unclaiming_script": (Holds, HoldsScenario((ROUND_AC, Job("ca", "ca"), WRITES_A), faults=1)),
    "wide_script": (Holds, HoldsScenario((Job("eac", "eac", ("eac",)), WRITES_A, WRITES_C), faults=1)),
    "waiter": (Holds, HoldsScenario((WRITES_AB, Job("ebc", "ebc"), Job("ca", "ca")))),
    "waiter_and_stream": (Holds, HoldsScenario((WRITES_AB, Job("ca", "ca"), Job("db", "db")))),
    "waiter_and_script": (Holds, HoldsScenario((WRITES_AB, SCRIPT_AC, Job("cb", "cb"), WRITES_AB), hero=1)),
    "marks": (Reads, ReadsScenario(4, has_intent=False)),
    "intents": (Reads, ReadsScenario(4, has_intent=True)),
    "snapshot": (Rounds, 3),
    "export": (Export, 2),
}
LARGE_SCENARIOS = {
    "three_crossed": (Wounds, (Plan(0, ("a", "b", "c")), Plan(1, ("a", "b", "")), Plan(2, ("a", "b", "c")))),
    "three_exported": (Export, 3),
}


class Rule(NamedTuple):
    scenario: str
    text: str
    is_needed: bool = True


RULES = {
    "prepare_once": Rule("returning_home", "a prepare in doubt is not repeated"),
    "prepare_waits": Rule("one_home", "a prepare waits for every intent on its keys"),
    "intent_has_read_keys": Rule("write_skew", "an intent also locks the keys that are only read"),
    "vote_waits": Rule("returning_home", "a vote or a write record counts only when the prepare is committed"),
    "failed_condition_waits": Rule("plain_write", "a failed condition is answered when its key has no pending change"),
    "all_votes": Rule("three_partitions", "the commit waits for all votes"),
    "write_waits": Rule("write_skew", "a write waits for every intent on its key"),
    "reading_step_waits": Rule("reading_homes", "a step of a commit that only reads waits for an intent to write"),
    "read_waits": Rule("returning_home", "a read waits for an intent to write"),
    "read_waits_for_key": Rule("returning_home", "a read waits for the pending changes of its key"),
    "check_when_numbering": Rule("returning_home", "the commit checks its id in the step that numbers it"),
    "commit_closes_id": Rule("returning_home", "a numbered commit closes its id"),
    "commit_once": Rule("returning_home", "a commit in doubt is not repeated, because a refusal would seem definite"),
    "no_release_in_doubt": Rule("returning_home", "a release needs a definite failure, or an id that was still open"),
    "push_closes_id": Rule("returning_home", "a push that releases closes the id"),
    "only_primary_answers": Rule("returning_home", "only a serving primary answers a push"),
    "periodic_push": Rule("returning_home", "an intent is pushed even if nobody waits"),
    "apply_after_commit": Rule("returning_home", "only a committed decision is applied"),
    "apply_answer_waits": Rule("returning_home", "an apply is answered when the erase of the intent is committed"),
    "all_applied": Rule("three_partitions", "the home keeps a decision until all participants have answered"),
    "term_closes_ids": Rule("returning_home", "a new term closes all ids"),
    "term_drops_decisions": Rule("returning_home", "a new term drops the decisions in memory"),
    "term_loads_decisions": Rule("returning_home", "a new term loads the decisions of the log"),
    "stop_keeps_decisions": Rule("returning_home", "a pending decision stays in memory when the lease is lost"),
    # Within one term no other primary can have answered a push, and the next term closes the ids anyway.
    "stop_closes_ids": Rule("returning_home", "a home that stops serving closes all ids", is_needed=False),
    "prepare_wounds": Rule("crossed_prepares", "a parked prepare wounds a younger transaction"),
    "commit_wounds": Rule("ring", "a parked commit wounds a younger transaction"),
    "only_older_wounds": Rule("ring", "only an older transaction wounds"),
    "retry_has_new_id": Rule("crossed_prepares", "a retry has a new id"),
    "retry_keeps_priority": Rule("hot_key", "a retry keeps its priority"),
    "late_vote_is_released": Rule("crossed_prepares", "a late vote of an aborted attempt is released"),
    "prepare_yields_to_older": Rule("two_keys", "a prepare waits behind an older parked request for one of its keys"),
    "prepare_passes_younger": Rule("queue", "a prepare does not wait behind a younger parked request"),
    "versions_decide": Rule("script_and_writes", "the commit of a holder checks the versions that it has read"),
    "read_holds": Rule("script_and_writes", "a read with a claim holds its keys"),
    "waiting_read_holds": Rule("script_and_homes", "a read holds its keys already while it waits"),
    "further_keys_are_held": Rule("further_key", "a later read adds its keys to the hold"),
    "write_yields_to_hold": Rule("script_and_writes", "a plain write waits for an older hold"),
    "prepare_yields_to_hold": Rule("script_and_transaction", "a prepare waits for an older hold"),
    "commit_yields_to_hold": Rule("script_and_homes", "a commit waits for an older hold on a key that it writes"),
    "holder_write_yields": Rule("further_key", "the write of a holder waits for an older hold"),
    # This only spares the younger script an attempt, because its commit waits for the older hold anyway.
    "holder_read_yields": Rule("further_key", "the read of a holder waits for an older hold", is_needed=False),
    "only_older_hold_counts": Rule("opposite_scripts", "no request waits for a younger hold"),
    "own_hold_is_younger": Rule("script_and_writes", "a prepare does not wait for the hold of its own script"),
    "holder_wounds": Rule("script_and_transaction", "a parked request of a holder wounds a younger transaction"),
    "validation_has_claim": Rule("script_and_transaction", "the validation of a holder's snapshot has its claim"),
    "commit_keeps_priority": Rule("opposite_scripts", "a script commits with the priority of its claim"),
    "write_ends_hold": Rule("further_key", "a commit within one partition ends the hold"),
    "prepare_ends_hold": Rule("script_and_writes", "a prepare ends the hold at its participant"),
    "commit_ends_hold": Rule("script_and_writes", "a commit ends the hold at the home"),
    "last_round_ends_hold": Rule("reading_script", "a commit that only reads ends its holds with its validation"),
    "waiting_write_holds": Rule("script_and_reader", "a parked commit within one partition keeps the hold"),
    "waiting_part_keeps_hold": Rule("part_and_reader", "a parked prepare or commit keeps the hold"),
    "failure_awaits_answers": Rule("wide_script", "a holder learns of a failed guard when all parts have answered"),
    "snapshot_unclaims": Rule("snapshot_script", "a script that needs no commit ends its holds"),
    "retry_awaits_unclaim": Rule("unclaiming_script", "a script reads again only when its unclaims are answered"),
    "waiter_claims": Rule("waiter_and_stream", "a parked write of several keys claims them"),
    "waiter_wounds": Rule("waiter", "a parked write of several keys wounds a younger transaction"),
    "backup_forwards": Rule("intents", "a backup forwards reads while its log shows an intent"),
    "no_grant_with_intent": Rule("intents", "the primary grants only if no intent exists"),
    "grant_waits_for_erase": Rule("intents", "the primary grants only if the last intent's erase is committed"),
    "validation_waits": Rule("intents", "a validation waits for an intent to write"),
    "erases_count": Rule("marks", "an erase after the mark's position fails the validation"),
    "applied_erases_count": Rule("intents", "an erase by an apply counts like any other"),
    "forgotten_erases_count": Rule("marks", "a copy fails a mark that is older than its record of erases"),
    "mark_has_term": Rule("marks", "a mark holds only in its term"),
    "rounds_in_order": Rule("snapshot", "the validations begin when all reads are answered"),
    "drain_stops_commits": Rule("export", "a home commits nothing from the drain to the release"),
    "drain_waits": Rule("export", "the drain is answered when all decisions are applied"),
    "release_confirms_stop": Rule("export", "the release confirms that the commits have stayed stopped"),
}


def search(model: Model) -> tuple[int, list[str]]:
    """Returns the number of states, and the shortest counterexample if there is one. Its last item is the fault."""
    came_from = {model.start(): None}
    queue = deque(came_from)
    graph: Graph = {}

    def trace(state: Any, fault: str) -> list[str]:
        names = [fault]
        while came_from[state]:
            state, name = came_from[state]
            names.append(name)
        return names[::-1]

    while queue:
        state = queue.popleft()
        fault = model.fault(state)
        if fault:
            return len(came_from), trace(state, fault)
        graph[state] = list(model.steps(state))
        for name, following in graph[state]:
            if following not in came_from:
                came_from[following] = (state, name)
                queue.append(following)
    stuck = model.lack_of_progress(graph)
    return len(came_from), trace(*stuck) if stuck else []


def check(name: str, more: int, shows_trace: bool) -> bool:
    """Searches a scenario, or the scenario of a rule without that rule. Returns whether the result is as expected."""
    rule = RULES.get(name)
    model, scenario = (SCENARIOS | LARGE_SCENARIOS)[rule.scenario if rule else name]
    states, trace = search(model(scenario, name if rule else "", more))
    is_expected = bool(trace) == bool(rule and rule.is_needed)
    subject = f'without {name}, "{rule.text}"' if rule else name
    result = trace[-1] if trace else "holds"
    print(f"{'ok  ' if is_expected else 'FAIL'} {subject} ({states} states): {result}", flush=True)
    if trace and (shows_trace or not is_expected):
        print("     after: " + "; ".join(trace[:-1]))
    return is_expected


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--more", type=int, default=0, metavar="N")
    parser.add_argument("--trace", action="store_true")
    parser.add_argument("names", nargs="*", metavar="NAME")
    arguments = parser.parse_args()
    for name in arguments.names:
        if name not in SCENARIOS | LARGE_SCENARIOS | RULES:
            parser.error(f"{name} is neither a scenario nor a rule")
    large = LARGE_SCENARIOS if arguments.more else {}
    names = arguments.names or [*SCENARIOS, *large, *RULES]
    results = [check(name, arguments.more, arguments.trace) for name in names]
    return 0 if all(results) else 1


if __name__ == "__main__":
    gc.disable()
    sys.exit(main())
