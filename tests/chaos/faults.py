"""The faults, each with what must hold while it lasts. A fault begins in a healthy cluster, and the caller ends it."""
from collections.abc import Callable
from typing import NamedTuple

import disks
import processes
from harness import now_s
from network import between, large, one_way, share

DEFAULT_PARTITIONS = 1024
# These take less time to move.
FEW_PARTITIONS = 256
# The longest outage with --strict.
MEMBER_LEASES = 3
LEADER_LEASES = 5
# Slow, but a write with several syncs in a row still meets its deadline.
BUSY_SYNC_S = 0.7
# After this time the connections across a cut have timed out, and can no longer deliver what was sent before.
CONNECTION_TIMEOUT_S = 9


class Fault(NamedTuple):
    inject: Callable
    # These three describe the cluster if the fault has one of its own. `zones` has a letter for each node.
    zones: str
    partitions: int
    # None is the default of dhtd. Three nodes have copies to restore after a failure only if this is 2.
    replicas: int | None
    # "memory" or "disk" if the fault needs that storage.
    storage: str | None


FAULTS = {}


def fault(zones="abc", storage=None, partitions=FEW_PARTITIONS, replicas=None):
    def register(inject):
        FAULTS[inject.__name__.replace("_", "-")] = Fault(inject, zones, partitions, replicas, storage)
        return inject

    return register


def expect_failover(trial, node, limit_leases):
    """Expects that the cluster goes on without the node, and restores its copies."""
    if trial.expect_service([trial.others(node)], limit_leases):
        trial.expect_copies(trial.others(node))


def break_link(trial, what, rules_of):
    """Breaks the link between two members that do not lead. Returns the end that still serves."""
    _, a, b, *_ = trial.cast()
    trial.drop(f"{what} {a} and {b}", rules_of([a], [b]))
    served = trial.expect_service([trial.others(a), trial.others(b)], MEMBER_LEASES)
    trial.expect_symptom("the link", lambda symptom: {symptom.node, symptom.peer} == {a.name, b.name})
    # Both ends may serve until a large packet meets the fault. So only /readyz tells which end is excluded.
    trial.expect(f"/readyz of {a} or {b} fails", lambda: None in (a.get("/readyz"), b.get("/readyz")))
    excluded, serving = (a, b) if a.get("/readyz") is None else (b, a)
    if served and excluded in served:
        trial.expect_service([trial.others(excluded)], MEMBER_LEASES)
    trial.expect_copies(trial.others(excluded))
    return serving


def silence(trial, node, limit_leases):
    trial.isolate(node)
    expect_failover(trial, node, limit_leases)
    trial.expect_down(node)
    trial.expect_not_ready(node)


def sicken_disk(trial, node, delay_s, limit_leases):
    trial.delay_syncs([node], delay_s)
    expect_failover(trial, node, limit_leases)
    trial.expect_symptom(f"the disk of {node}", lambda symptom: symptom == ("slow_disk", node.name, None))
    trial.expect_not_ready(node)


@fault("aabbc", "memory", replicas=2)
def stale_survivor(trial):
    """A member with an old map sees the restart of its last partner, while the cluster has moved on without both."""
    leader, survivor, *rest = trial.cast()
    # The steps shrink the cluster as far as it allows, so they need not succeed.
    for count in range(len(trial.nodes) // 2, len(rest) + 1):
        trial.isolate(*rest[:count])
        trial.wait(lambda count=count: len(processes.members_in(leader.status(), "down")) == count, 4 * trial.lease_s)
        trial.hold(1)
    trial.isolate(survivor)
    trial.hold(CONNECTION_TIMEOUT_S / trial.lease_s)
    trial.expect_down(survivor)
    trial.expect_copies(trial.others(survivor))
    trial.kill(leader)
    trial.isolate(leader, survivor)
    trial.start(leader)
    if len(rest) > len(trial.nodes) / 2:
        trial.expect_service([rest], LEADER_LEASES)
    if trial.wait(lambda: leader.get("/readyz") or survivor.get("/readyz"), 4 * trial.lease_s):
        trial.fail(f"{leader} and {survivor} serve behind the cut")
        trial.hold(2)


@fault("aabbc")
def link_then_crash(trial):
    """One link is cut. Then the end that still serves crashes."""
    serving_end = break_link(trial, "cut the link between", between)
    trial.kill(serving_end)
    trial.expect_down(serving_end)
    trial.expect_service([trial.others(serving_end)], None)


@fault(replicas=2)
def successive_cuts(trial):
    """A member is cut off, and then the leader instead."""
    leader, member, *_ = trial.cast()
    silence(trial, member, MEMBER_LEASES)
    silence(trial, leader, LEADER_LEASES)


@fault()
def link(trial):
    """One link is cut."""
    break_link(trial, "cut the link between", between)


@fault(replicas=2)
def one_way_link(trial):
    """One link is cut in one direction."""
    break_link(trial, "cut one direction between", one_way)


@fault()
def silent_member(trial):
    """A member is cut off, so its connections get no reset."""
    silence(trial, trial.cast()[1], MEMBER_LEASES)


@fault()
def silent_leader(trial):
    """The leader is cut off."""
    silence(trial, trial.cast()[0], LEADER_LEASES)


@fault()
def mtu_link(trial):
    """One link drops large packets."""
    break_link(trial, "drop large packets between", lambda these, those: large(between(these, those)))
    trial.expect_symptom("the MTU", lambda symptom: symptom.kind == "small_frames_only")


@fault(replicas=2)
def mtu_member(trial):
    """All links of one member drop large packets."""
    member = trial.cast()[1]
    trial.drop(f"drop large packets of {member}", large(between([member], trial.nodes)))
    expect_failover(trial, member, MEMBER_LEASES)
    trial.expect_symptom("the MTU", lambda symptom: symptom.kind == "small_frames_only")
    trial.expect_down(member)
    trial.expect_not_ready(member)


@fault()
def mtu_everywhere(trial):
    """All links drop large packets. Many requests fail, but the members keep their leases, and name the cause."""
    trial.drop("drop all large packets", large(one_way(trial.nodes, trial.nodes)))
    trial.expect_symptom("the MTU", lambda symptom: symptom.kind == "small_frames_only")
    trial.hold(5)
    trial.expect("all members are ready", lambda: all(node.get("/readyz") for node in trial.nodes))


@fault()
def packet_loss(trial):
    """All links lose 5 % of their packets."""
    trial.drop("drop 5 % of all packets", share(5, one_way(trial.nodes, trial.nodes)))
    trial.expect_service([trial.nodes], MEMBER_LEASES)


# With these zones and partitions, the copies after the failover use up all copy slots.
@fault("aab", partitions=DEFAULT_PARTITIONS, replicas=2)
def paused_leader(trial):
    """The leader gets SIGSTOP."""
    leader = trial.cast()[0]
    trial.pause(leader)
    expect_failover(trial, leader, LEADER_LEASES)
    trial.expect_down(leader)


@fault(replicas=2)
def crash(trial):
    """Any node gets SIGKILL, and restarts after the failover."""
    leader, *_ = trial.cast()
    node = trial.rng.choice(trial.nodes)
    trial.kill(node)
    expect_failover(trial, node, LEADER_LEASES if node is leader else MEMBER_LEASES)
    trial.expect_down(node)


@fault()
def majority_restart(trial):
    """Most nodes crash, and restart at once. In memory the cluster must declare a loss; on disk it loses nothing."""
    survivor, *victims = trial.rng.sample(trial.nodes, len(trial.nodes))
    earlier_loss = survivor.status().get("possible_loss")
    crash_s = now_s()
    for node in victims:
        trial.kill(node)
    trial.repair()
    if trial.options.disk:
        return
    is_declared = trial.expect("the status declares a possible loss",
                               lambda: survivor.status().get("possible_loss") not in (None, earlier_loss))
    if is_declared and trial.expect_health():
        trial.workload.accept_loss(crash_s)
        trial.queues.accept_loss()


@fault("aabbc")
def random_links(trial):
    """Random links fail in quick succession, and nodes pause. Service is not expected, only correct answers."""
    for _ in range(4):
        rules = [rule for rule in one_way(trial.nodes, trial.nodes) if trial.rng.random() < 0.2]
        trial.drop(f"cut {len(rules)} random one-way links", rules)
        if trial.rng.random() < 0.3:
            trial.pause(trial.rng.choice(trial.nodes))
        trial.hold(trial.rng.uniform(0.5, 3))
        if trial.rng.random() < 0.5:
            trial.repair()
            trial.hold(trial.rng.uniform(0, 1))


@fault(storage="disk", replicas=2)
def hung_disk(trial):
    """The syncs of a member hang."""
    sicken_disk(trial, trial.cast()[1], disks.FOREVER_S, MEMBER_LEASES)


@fault(storage="disk")
def slow_disk(trial):
    """Each sync of a member takes two leases."""
    sicken_disk(trial, trial.cast()[1], 2 * trial.lease_s, MEMBER_LEASES)


@fault(storage="disk")
def hung_leader_disk(trial):
    """The syncs of the leader hang."""
    sicken_disk(trial, trial.cast()[0], disks.FOREVER_S, LEADER_LEASES)


@fault(storage="disk")
def hung_leader_disk_then_crash(trial):
    """The syncs of the leader hang for four leases, and then the leader crashes."""
    leader = trial.cast()[0]
    trial.delay_syncs([leader], disks.FOREVER_S)
    trial.hold(4)
    trial.kill(leader)
    expect_failover(trial, leader, LEADER_LEASES)


@fault(storage="disk")
def busy_leader_disk(trial):
    """The syncs of the leader are slow, but shorter than a lease."""
    leader = trial.cast()[0]
    trial.delay_syncs([leader], BUSY_SYNC_S)
    trial.expect_service([trial.others(leader)], LEADER_LEASES)


@fault(storage="disk")
def busy_disks(trial):
    """The syncs of all nodes are slow. The cluster is slow, but not down."""
    trial.delay_syncs(trial.nodes, BUSY_SYNC_S)
    trial.expect_service([trial.nodes], None)
    trial.expect_copies(trial.nodes)
