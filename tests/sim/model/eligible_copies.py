"""An exhaustive model of the takeover by an eligible old copy (libdht/src/leader/integrity/eligible_copies.h).

    python3 tests/sim/model/eligible_copies.py [NODES MAPS]

One partition has a changing set of holders and a changing minimum. The primary may go down as the only holder. The
leader then gives the partition to an old copy, if one witness calls that copy eligible. The invariant: a copy that
takes over has each acknowledged write, and no half of a transaction. The exit code is 0 if the invariant holds, the
stop of all nodes ends in a takeover, and there is a counterexample without each single rule.

Abstractions:
- A copy is `current` if it has all acknowledged writes. Positions are left out, because the leader's further demand
  that the copy be the newest one only forbids takeovers.
- One witness stands for all, because the leader needs only one. It may miss any map, and may lose what it knows.
- The map is agreed. The holders are current, because failovers and comparisons have their own tests.
- A write that only the primary has is not acknowledged, and so changes nothing here.
"""

from __future__ import annotations

import sys
from collections import deque
from collections.abc import Iterator
from typing import NamedTuple

RULES = {
    "last holders": "only the holders of the last map with backups are eligible",
    "no gap": "a witness that may have missed a set of holders knows nothing",
    "epoch": "a witness's knowledge holds for one epoch",
    "minimum": "the minimum is at least two",
    "raise": "the minimum rises only when the partition has as many holders",
    "suspect": "a copy is not sound after an unclean stop",
    "patched": "a partly updated copy is not sound",
    "members": "no node has joined since the last map with backups",
}
STOP_OF_ALL = "remove 2, write, the witness sees the map, remove 1, the witness sees the map, 1 takes over"
Nodes = frozenset[int]


class Map(NamedTuple):
    """`age` counts the later maps that may have changed the holders, up to two. Only a witness has an older map."""

    primary: int
    backups: Nodes
    epoch: int = 0
    minimum: int = 2
    has_joined: bool = False
    age: int = 0


class Eligible(NamedTuple):
    epoch: int
    has_joined: bool
    nodes: Nodes


class State(NamedTuple):
    """A copy is "current", "stale", "patched", "none", or "unclean", which means that it has lost writes."""

    map: Map
    copies: tuple[str, ...]
    seen: Map
    known: Eligible | None = None
    maps_left: int = 0


def with_copy(state: State, node: int, copy: str) -> State:
    return state._replace(copies=(*state.copies[:node], copy, *state.copies[node + 1 :]))


def with_map(state: State, new: Map, *, is_election: bool = False) -> State:
    age = state.seen.age if is_election else min(state.seen.age + 1, 2)
    return state._replace(map=new, seen=state.seen._replace(age=age), maps_left=state.maps_left - 1)


def with_holders(state: State, primary: int, backups: Nodes, epochs: int = 1) -> State:
    return with_map(state, state.map._replace(primary=primary, backups=backups, epoch=state.map.epoch + epochs))


def only_on(state: State, nodes: Nodes) -> State:
    """Acknowledges a write that only `nodes` have."""
    return state._replace(copies=tuple("stale" if copy == "current" and node not in nodes else copy
                                       for node, copy in enumerate(state.copies)))


def map_changes(state: State, off: str) -> Iterator[tuple[str, State]]:
    now = state.map
    holders = now.backups | {now.primary}
    for node in range(len(state.copies)):
        if node in now.backups:
            yield f"remove {node}", with_holders(state, now.primary, now.backups - {node})
            yield f"hand over to {node}", with_holders(state, node, holders - {node})
            yield f"fail over to {node} alone", with_holders(state, node, frozenset())
        elif node != now.primary:
            yield f"promote {node}", with_holders(with_copy(state, node, "current"), now.primary, now.backups | {node})
    if len(now.backups) > 1:
        yield "remove all backups", with_holders(state, now.primary, frozenset(), len(now.backups))
    yield "reopen", with_holders(state, now.primary, now.backups)
    yield "elect", with_map(state, now._replace(epoch=now.epoch + 1), is_election=True)
    for minimum in (1, 2, 3):
        if minimum < now.minimum or (minimum > now.minimum and (len(holders) >= minimum or off == "raise")):
            yield f"set the minimum to {minimum}", with_map(state, now._replace(minimum=minimum))
    if not now.has_joined:  # A short partition takes the entries of a joining node.
        yield "a node joins", with_map(only_on(state, holders), now._replace(has_joined=True))


def follow(before: Map, now: Map, known: Eligible | None, off: str) -> Eligible | None:
    """What the witness knows when it gets the map `now`."""
    if now.epoch == before.epoch:
        return known
    has_gap = before.age > 1 and now.epoch > before.epoch + 1
    if now.backups or (has_gap and off != "no gap"):
        return known if off == "last holders" else None
    if before.backups:
        earlier = known.nodes if known and off == "last holders" else frozenset()
        return Eligible(now.epoch, before.has_joined, (earlier | before.backups | {before.primary}) - {now.primary})
    return known._replace(epoch=now.epoch) if known and known.epoch == before.epoch else None


def takeovers(state: State, off: str) -> Iterator[int]:
    now, known = state.map, state.known
    if now.backups or not known or (now.minimum == 1 and off != "minimum"):
        return
    if (known.epoch != now.epoch and off != "epoch") or (known.has_joined != now.has_joined and off != "members"):
        return
    unsound = {"none", "unclean" if off != "suspect" else "", "patched" if off != "patched" else ""}
    yield from (node for node in sorted(known.nodes - {now.primary}) if state.copies[node] not in unsound)


def steps(state: State, off: str) -> Iterator[tuple[str, State]]:
    now = state.map
    holders = now.backups | {now.primary}
    if state.maps_left:
        yield from map_changes(state, off)
    if len(holders) >= now.minimum:
        yield "write", only_on(state, holders)
    for node in set(range(len(state.copies))) - holders:
        for copy in ("none", "unclean", "patched", "current"):
            yield f"the copy of {node} becomes {copy}", with_copy(state, node, copy)
    yield "the witness sees the map", state._replace(seen=now, known=follow(state.seen, now, state.known, off))
    yield "the witness forgets", state._replace(known=None)


def first_state(nodes: int, maps: int) -> State:
    first = Map(0, frozenset({1, 2}))
    return State(first, tuple("current" if node < 3 else "none" for node in range(nodes)), first, maps_left=maps)


def search(first: State, off: str) -> tuple[int, str]:
    """Returns the number of states, and the shortest counterexample if there is one."""
    paths = {first: ""}
    queue = deque([first])
    while queue:
        state = queue.popleft()
        for node in takeovers(state, off):
            if state.copies[node] != "current":
                return len(paths), f"{paths[state]}{node} takes over"
        for name, following in steps(state, off):
            if following not in paths:
                paths[following] = f"{paths[state]}{name}, "
                queue.append(following)
    return len(paths), ""


def ends_in_takeover(state: State, path: str) -> bool:
    *names, last = path.split(", ")
    for name in names:
        state = dict(steps(state, ""))[name]
    return int(last.split()[0]) in takeovers(state, "")


def main() -> int:
    nodes, maps = map(int, sys.argv[1:] or (3, 5))
    first = first_state(nodes, maps)
    states, counterexample = search(first, "")
    print(f"{states} states: {counterexample or 'the invariant holds'}")
    is_right = not counterexample and ends_in_takeover(first, STOP_OF_ALL)
    for rule, text in RULES.items():
        _, counterexample = search(first, rule)
        print(f'without "{text}": {counterexample or "NO COUNTEREXAMPLE"}')
        is_right = is_right and bool(counterexample)
    return 0 if is_right else 1


if __name__ == "__main__":
    sys.exit(main())
