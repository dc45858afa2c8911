// ClockLimits: how far the time of a cluster may be from the true time. So the checks know when an entry can end.
//
// Thread rule: plain values.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "setting.h"

namespace dht::testing::simulation {

/// A join is refused at a difference of a minute: stay below.
inline constexpr Duration kWallOffsetMax = std::chrono::seconds(25);

class ClockLimits {
 public:
  explicit ClockLimits(const Setting& setting) noexcept
      : drift_(setting.drift),
        delay_(setting.faults.contains(Fault::delay) ? *setting.node.lease : setting.network.latency_max * 4) {}

  /// The earliest true moment at which `time`, which begins at `now`, is over by the clock of some member. A member
  /// that nobody has reached since the start may be ahead by the drift of the whole run. `map` is the newest, or null.
  ///
  /// The delay of messages counts only after a change of the leader: the new leader sets the time back by its
  /// uncertainty, and a member that never hears of this may become the next leader.
  Instant earliest_end(Instant now, Duration time, const ClusterMapPtr& map) const noexcept {
    constexpr std::int64_t kMillion = 1'000'000;
    const Duration set_back = map && map->leader_term == 1 ? Duration{0} : delay_;
    const Duration ahead = kRounding + set_back + now.since_start / kMillion * (2 * drift_);
    return now + std::max(Duration{0}, time - ahead) / (kMillion + 2 * drift_) * kMillion;
  }

 private:
  static constexpr Duration kRounding = std::chrono::milliseconds(2);

  std::int64_t drift_;  ///< millionths
  Duration delay_;      ///< the longest round trip of a heartbeat that sets a member's clock
};

}  // namespace dht::testing::simulation
