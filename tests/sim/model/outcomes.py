"""An exhaustive model of how the sender of a write learns its outcome when the reply is missing.

    python3 tests/sim/model/outcomes.py [TERMS ATTEMPTS]

One increment goes to a partition with three holders. Each attempt has an id, and names the only term that may number
it. Holders keep a record of each change in memory. The sender may ask any serving primary about an attempt at any
time, and sends a new one if the last was refused or is proved absent. The exit code is 0 if the invariants hold,
the good endings are reachable, and there is a counterexample without each single rule.

Abstractions:
- Time is the order of events. A holder is `complete` if its records have been complete since the newest attempt was
  sent. Only then can its "absent for the last D" pass the sender's test that the attempt is younger than 0.9 D.
- A lost message is one that never arrives. A question may arrive at any time, and repeatedly. The sender acts on one
  reply at a time, so the state holds only the next one that will arrive.
- "Unknown", as from a full set of fences or a deposed primary, acts like a lost reply followed by the deadline.
- There are no leases: a deposed primary serves until it hears of its successor.
- The map is agreed, and any holder in it may take over. A catch-up is one step. A restart keeps the data and the term.
"""

from __future__ import annotations

import gc
import sys
from collections import deque
from collections.abc import Iterator
from functools import cache
from typing import NamedTuple

RULES = {
    "term": "an attempt is numbered only in the term that it names",
    "fence": "a primary never numbers an id that it has called absent",
    "fence kept": "a fence lasts as long as its term",
    "new term": "a restarted primary never serves in the same term",
    "earlier": "a primary of an earlier term refuses the question",
    "committed": "a record is found only when its change is committed",
    "pending": "an uncommitted record is not absent",
    "drop": "a dropped record ends completeness",
    "restart": "a restart ends completeness",
    "lost": "a change without its record ends completeness",
    "catch-up": "a catch-up ends completeness",
    "delete": "a catch-up deletes the records",
    "level": "a primary answers only after it has levelled its backups",
    "seal": "a levelled backup takes no change of an earlier term",
    "old copy": "a removed holder takes over only after a catch-up",
    "once": "an attempt is delivered at most once",
    "old reply": "a reply to an older attempt is ignored",
    "old answer": "an answer to a question about an older attempt is ignored",
    "doubt": "a write in doubt never ends as not applied",
    "cancel": "nothing is sent after a cancel or the deadline",
}
WRITE = "#{0} numbered, replicate #{0}, replicate #{0}, #{0} committed"
FAILOVER = "elect for term 2, seal a backup, seal a backup, serve term 2"
ENDINGS = {  # Steps that must lead from the first send to a success.
    "found in its term": f"{WRITE.format(0)}, #0 found, receive found",
    "found later": f"{WRITE.format(0)}, {FAILOVER}, #0 found, receive found",
    "resent in its term": f"#0 absent, receive absent, send #1 for term 1, {WRITE.format(1)}, receive committed",
    "resent later": f"{FAILOVER}, #0 absent, receive absent, send #1 for term 2, {WRITE.format(1)}, receive committed",
}
Ids = tuple[int, ...]


class Holder(NamedTuple):
    """A copy of the partition. Nothing refers to a holder by name, so sorting them merges symmetric states."""

    role: str = "backup"  # Or "elected", or "serving".
    term: int = 1
    in_map: bool = True
    log: Ids = ()
    pending: Ids = ()
    records: Ids = ()
    fences: Ids = ()
    complete: bool = True

    def demoted(self) -> Holder:
        return self._replace(role="backup", pending=(), fences=())


class Sender(NamedTuple):
    """The sender, and the messages from and to it. The id of an attempt is its index in `terms`."""

    terms: Ids = ()
    in_flight: Ids = ()
    reply: tuple[str, int] | None = None
    in_doubt: bool = False
    result: str = ""
    sent_late: bool = False


Event = tuple[str, int, Holder]
Holders = tuple[Holder, ...]
State = tuple[Holders, Sender]


def put(holders: Holders, index: int, holder: Holder, off: str) -> Holders:
    if not holder.in_map and holder.role == "backup" and off not in ("catch-up", "delete", "old copy"):
        holder = Holder(in_map=False)  # A catch-up overwrites all the rest.
    return tuple(sorted((*holders[:index], holder, *holders[index + 1 :])))


def newest_term(holders: Holders) -> int:
    return max(holder.term for holder in holders)


def is_level(holders: Holders, primary: Holder) -> bool:
    return all((holder.term, holder.log) == (primary.term, primary.log) for holder in holders if holder.in_map)


def faults(holder: Holder, off: str) -> Iterator[tuple[str, Holder]]:
    restarted = holder._replace(fences=()) if off == "new term" else holder.demoted()
    yield "restart", restarted._replace(records=(), complete=holder.complete and off == "restart")
    if holder.records:
        yield "drop a record", holder._replace(records=holder.records[1:], complete=holder.complete and off == "drop")
    if off == "fence kept":
        yield "drop the fences", holder._replace(fences=())


def follow(holder: Holder, primary: Holder, off: str) -> Iterator[tuple[str, Holder]]:
    """Yields what the stream of a primary can make of another holder."""
    if holder.term > primary.term and (off != "seal" or holder.role != "backup"):
        return
    backup = holder.demoted()._replace(term=max(holder.term, primary.term))
    if not holder.in_map:
        if primary.role == "serving":
            backup = backup._replace(in_map=True, log=primary.log, complete=holder.complete and off == "catch-up")
            yield "catch up", backup._replace(records=holder.records if off == "delete" else ())
    elif holder.term < primary.term:
        yield "seal a backup", backup
    elif len(holder.log) < len(primary.log) and holder.log == primary.log[: len(holder.log)]:
        attempt = primary.log[len(holder.log)]
        backup = backup._replace(log=(*holder.log, attempt))
        if attempt in primary.records:
            yield f"replicate #{attempt}", backup._replace(records=(*holder.records, attempt))
        yield f"replicate #{attempt} without record", backup._replace(complete=holder.complete and off == "lost")


def holder_steps(holders: Holders, holder: Holder, terms: int, off: str) -> Iterator[tuple[str, Holder]]:
    term = newest_term(holders)
    yield from faults(holder, off)
    if term < terms and (holder.in_map or off == "old copy"):
        yield f"elect for term {term + 1}", holder.demoted()._replace(role="elected", term=term + 1, in_map=True)
    if holder.role == "elected" and is_level(holders, holder):
        yield f"serve term {holder.term}", holder._replace(role="serving")
    for primary in holders:
        if primary.role == "backup" or primary == holder:
            continue
        if holder.in_map and primary.term == term:
            yield "remove a holder", holder._replace(in_map=False)
        if holder.in_map or primary.term == term:
            yield from follow(holder, primary, off)


@cache
def cluster_steps(holders: Holders, terms: int, off: str) -> dict[Holders, str]:
    """Returns the steps in which the sender has no part."""
    return {
        put(holders, index, changed, off): label
        for index, holder in enumerate(holders)
        for label, changed in holder_steps(holders, holder, terms, off)
        if changed != holder
    }


def answer(primary: Holder, attempt: int, term: int, off: str) -> Iterator[tuple[str, Holder]]:
    """Yields the answer to a question about an attempt of `term`, unless the primary waits or refuses."""
    if primary.term < term and off != "earlier":
        return
    if attempt in primary.records:
        if attempt not in primary.pending or off == "committed":
            yield "found", primary
            return
        if off != "pending":
            return
    if primary.term == term and off != "fence":
        primary = primary._replace(fences=tuple(sorted({*primary.fences, attempt})))
    yield "absent" if primary.complete else "unknown", primary


def requests(holders: Holders, holder: Holder, terms: Ids, in_flight: Ids, off: str) -> Iterator[Event]:
    """Yields what a holder can do about an attempt: the event, the id, and the holder afterwards."""
    serving = holder.role == "serving"
    for attempt in in_flight:
        if serving and (holder.term == terms[attempt] or off == "term") and attempt not in holder.fences:
            if attempt not in holder.log:
                numbered = holder._replace(log=(*holder.log, attempt), pending=(*holder.pending, attempt))
                yield "numbered", attempt, numbered._replace(records=(*holder.records, attempt))
        else:
            yield "refused", attempt, holder
    if holder.pending and is_level(holders, holder):
        yield "committed", holder.pending[0], holder._replace(pending=holder.pending[1:])
    if serving or (holder.role == "elected" and off == "level" and not holder.records):
        for attempt, term in enumerate(terms):
            for event, changed in answer(holder, attempt, term, off):
                yield event, attempt, changed


@cache
def request_steps(holders: Holders, terms: Ids, in_flight: Ids, off: str) -> list[tuple[str, int, Holders]]:
    return [
        (event, attempt, put(holders, index, changed, off))
        for index, holder in enumerate(holders)
        for event, attempt, changed in requests(holders, holder, terms, in_flight, off)
    ]


@cache
def network(sender: Sender, event: str, attempt: int, off: str) -> list[Sender]:
    """Returns the messages after an event at a holder: with its reply lost or ignored, and with it on its way."""
    if event in ("numbered", "refused") and off != "once":
        sender = sender._replace(in_flight=tuple(other for other in sender.in_flight if other != attempt))
    rule = "old reply" if event in ("committed", "refused") else "old answer"
    ignored = attempt != len(sender.terms) - 1 and off != rule
    if ignored or sender.reply or sender.result or event in ("numbered", "unknown"):
        return [sender]
    return [sender, sender._replace(reply=(event, attempt))]


def sender_steps(state: State, attempts: int, off: str) -> Iterator[tuple[str, State]]:
    holders, sender = state
    if sender.reply:
        event = sender.reply[0]
        result = "success" if event in ("committed", "found") else ""
        yield f"receive {event}", (holders, sender._replace(reply=None, in_doubt=False, result=result))
    if not sender.result:
        result = "unknown" if sender.in_doubt and off != "doubt" else "not applied"
        yield "cancel or deadline", (holders, sender._replace(reply=None, result=result))
    attempt = len(sender.terms)
    wanted = not sender.result or (off == "cancel" and sender.result != "success")
    if wanted and not sender.in_doubt and attempt < attempts:
        holders = tuple(sorted(holder._replace(complete=True) for holder in holders))
        sent = sender._replace(in_flight=(*sender.in_flight, attempt), reply=None, in_doubt=True)
        sent = sent._replace(sent_late=bool(sender.result))
        for term in range(1, newest_term(holders) + 1):
            yield f"send #{attempt} for term {term}", (holders, sent._replace(terms=(*sender.terms, term)))


def steps(state: State, terms: int, attempts: int, off: str) -> Iterator[tuple[str, State]]:
    holders, sender = state
    yield from sender_steps(state, attempts, off)
    if sender.result == "unknown" or (sender.result == "not applied" and not sender.in_doubt):
        return  # A sender that waits for ever has the same futures, and cancels in each of them.
    for changed, label in cluster_steps(holders, terms, off).items():
        yield label, (changed, sender)
    for event, attempt, changed in request_steps(holders, sender.terms, sender.in_flight, off):
        for messages in network(sender, event, attempt, off):
            yield f"#{attempt} {event}", (changed, messages)


@cache
def final_history(holders: Holders) -> Ids | None:
    """Returns the history if the partition is at rest, so that a run could end here."""
    return next((holder.log for holder in holders if holder.role == "serving" and is_level(holders, holder)), None)


def violation(state: State) -> str:
    holders, sender = state
    history = final_history(holders)
    if sender.sent_late:
        return "sent after a cancel"
    if history is None:
        return ""
    if len(history) > 1:
        return "applied twice"
    if sender.result == "success" and history != (len(sender.terms) - 1,):
        return "success, but not applied"
    return "'not applied', but applied" if sender.result == "not applied" and history else ""


def first_state(copies: int) -> State:
    return (Holder(),) * (copies - 1) + (Holder(role="serving"),), Sender()


def search(copies: int, terms: int, attempts: int, off: str = "") -> bool:
    """Returns whether the invariants hold without the rule `off`, and prints a shortest counterexample if not."""
    parents: dict[State, tuple[str, State] | None] = {first_state(copies): None}
    queue = deque(parents)
    while queue:
        state = queue.popleft()
        if broken := violation(state):
            trace = []
            while step := parents[state]:
                label, state = step
                trace.append(label)
            print(f"  {broken}: {', '.join(reversed(trace))}")
            return False
        for label, following in steps(state, terms, attempts, off):
            if following not in parents:
                parents[following] = (label, state)
                queue.append(following)
    print(f"  the invariants hold in {len(parents)} states")
    return True


def succeeds(path: str) -> bool:
    states = {first_state(3)}
    for wanted in f"send #0 for term 1, {path}".split(", "):
        states = {following for state in states for label, following in steps(state, 2, 2, "") if label == wanted}
    return any(sender.result == "success" for _, sender in states)


def main() -> int:
    gc.disable()  # States form no cycles.
    terms, attempts = map(int, sys.argv[1:] or ["3", "2"])
    print(f"With all rules, {terms} terms and {attempts} attempts:")
    failures = [] if search(3, terms, attempts) else ["an invariant is broken"]
    failures += [f"unreachable: {ending}" for ending, path in ENDINGS.items() if not succeeds(path)]
    for off, rule in RULES.items():
        print(f"Without the rule that {rule}:")
        # A run of two holders is a run of three after a removal, and much cheaper to find.
        if search(2, 3, 2 if off in ("old reply", "old answer") else 1, off):
            failures.append(f"no counterexample: {off}")
    print("\n".join(failures) or "ok")
    return 1 if failures else 0


if __name__ == "__main__":
    sys.exit(main())
