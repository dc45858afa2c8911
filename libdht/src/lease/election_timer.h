// ElectionTimer: tells a voter when it may elect a leader, and when to stand for election. A voter that has confirmed a
// leader elects no other leader for a while (see Election). If the voter hears of no leader for longer, it stands for
// election itself.
//
// A leader is a voter, too, and confirms itself. `quiet_for` counts this confirmation, because the next leader must
// know how long the old lease may still run. `forbids_election` does not count it: a leader that the other nodes do not
// hear must not refuse to elect its successor.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <cstdint>

#include <dht/scheduler.h>

#include "lease/rules.h"

namespace dht::lease {

class ElectionTimer {
 public:
  /// Starts as if the voter had just confirmed another node as leader. In all functions, `random` is 64 random bits
  /// that vary the time at which the voter stands for election.
  ElectionTimer(Duration lease, Instant now, std::uint64_t random);

  /// Notes that the voter has confirmed another node as leader, or has accepted a leader's map.
  void note_yes(Instant now, std::uint64_t random, Election rule = Election::after_lease);
  /// Notes that the voter has accepted the map of a candidate.
  void note_vote(Instant now, std::uint64_t random);
  /// Notes that the voter has confirmed itself as leader.
  void note_own_yes(Instant now) { said_yes_ = now; }
  /// Makes the voter stand for election immediately. Call this only if no other node can have been elected.
  void forget_leader(Instant now);
  /// Notes that the voter stands for election now. The next attempt comes after a quarter of a lease at the earliest.
  void note_attempt(Instant now, std::uint64_t random);

  bool forbids_election(Instant now) const;
  /// True for a lease after a vote, and while `forbids_election`.
  bool has_just_voted(Instant now) const;
  Instant takeover_at() const noexcept { return takeover_at_; }
  /// The time since the voter last confirmed a leader (perhaps itself) or accepted a map.
  Duration quiet_for(Instant now) const { return now - said_yes_; }

 private:
  Duration lease_;
  Instant said_yes_;
  Instant heard_leader_;  ///< when the voter last confirmed another node or accepted a leader's map
  Instant voted_;
  Instant takeover_at_;
  Election rule_ = Election::after_lease;  ///< of the last yes
};

}  // namespace dht::lease
