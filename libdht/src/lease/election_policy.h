// ElectionPolicy: decides whether a leader allows an early election. Under that rule a pause of 0.3 leases replaces the
// leader. So it is allowed only while answers are quick, and not soon after an election, which a stall may have caused.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <algorithm>

#include <dht/scheduler.h>

#include "lease/rules.h"

namespace dht::lease {

class ElectionPolicy {
 public:
  explicit ElectionPolicy(Duration lease = {}) noexcept : lease_(lease) {}

  void note_election(Instant now) noexcept { forbid_until(now + kLeasesAfterElection * lease_); }
  void note_round_trip(Duration time, Instant now) noexcept {
    if (is_slow(time)) forbid_until(now + kLeasesAfterDelay * lease_);
  }

  Election rule(Duration sync_time, Instant now) const noexcept {
    return now < forbidden_until_ || is_slow(sync_time) ? Election::after_lease : Election::early;
  }

 private:
  static constexpr int kLeasesAfterElection = 20;
  static constexpr int kLeasesAfterDelay = 4;

  bool is_slow(Duration time) const noexcept { return time > lease_ / 20; }
  void forbid_until(Instant time) noexcept { forbidden_until_ = std::max(forbidden_until_, time); }

  Duration lease_;
  Instant forbidden_until_{Duration::min()};
};

}  // namespace dht::lease
