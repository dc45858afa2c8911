// The timing rules of all leases.
//
// No node compares its clock with the clock of another node. The holder of a lease measures from the moment of its
// request, the grantor from the moment of its grant. The only assumption is that the speeds of two clocks differ by
// less than a tenth. The holder uses the lease for a tenth less than its length. The grantor waits for the whole
// length. So a lease ends for its holder first.
//
// Source: Gray and Cheriton, "Leases: an efficient fault-tolerant mechanism for distributed file cache consistency".
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

namespace dht::lease {

Duration length_of(const ClusterSettings& settings);

/// The part of a lease of `length` that its holder may use.
Duration with_margin(Duration length);

/// The time at which a lease ends for its holder (a node or the leader), if the holder requested it at `asked`.
Instant end_at_holder(Instant asked, Duration length);

/// The longest lease to grant at `now`. No grant may outlast the leader's own lease, which ends at `leader_until`.
Duration grantable(Instant now, Instant leader_until, Duration lease);

/// The time between two requests of a node for its lease, and of the leader for its own lease.
Duration ask_interval(Duration lease);

/// How long a heartbeat or its answer waits for a claim to be stored. After that it goes on without the claim.
Duration claim_patience(Duration lease);
/// How long a heartbeat waits for the node's report. After that it repeats the last one.
Duration report_patience(Duration lease);
/// The longest time between two ticks of a leader or voter.
Duration tick_interval(Duration lease);

/// How long a new leader waits before it marks any node as down. The wait begins when the leader knows that it is
/// elected. When the wait ends, every lease of an earlier leader has ended. `confirmed_ago`: for this long before the
/// election, no electing voter had confirmed a leader. So the old leases have already run for this long. The wait is at
/// least half a lease, so that nodes have time to find the new leader.
Duration wait_of_new_leader(Duration lease, Duration confirmed_ago);

/// How soon voters may replace a silent leader. Safety rests on `wait_of_new_leader`, and not on this time. A
/// leader chooses the rule with each question, because slow disks and few voters need the later one.
enum class Election : std::uint8_t {
  after_lease,
  /// Before the members' leases end, so that the new leader can renew them. The leader must ask every
  /// `confirm_interval`.
  early,
};
Duration confirm_interval(Duration lease);

/// True if a voter must not elect another leader at `now`, because it confirmed a leader at `said_yes`: less than a
/// lease ago, or 0.3 leases by the early rule. So a node that only has a bad connection to the leader cannot replace
/// it.
bool forbids_election(Instant said_yes, Instant now, Duration lease, Election rule = Election::after_lease);

/// The time at which a voter stands for election: when elections are allowed, plus a random part of a quarter lease,
/// or of a tenth by the early rule. `random` (64 random bits) makes it rare that two voters stand for election at the
/// same time.
Instant takeover_at(Instant said_yes, Duration lease, std::uint64_t random, Election rule = Election::after_lease);

/// The time of the next attempt, if the voter stood for election at `tried` and failed.
Instant next_attempt_at(Instant tried, Duration lease, std::uint64_t random);

/// How long a joining node may be silent before it counts as dead. The node holds nothing yet, and may be busy copying.
Duration joining_patience(Duration lease);

}  // namespace dht::lease
