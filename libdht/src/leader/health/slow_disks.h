// SlowDisks: compares the waits for a sync that the durable members have reported.
//
// Thread rule: a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <dht/scheduler.h>

#include "leader/leader_context.h"

namespace dht::cluster {

class SlowDisks {
 public:
  SlowDisks(const LeaderContext& at, Duration lease);

  /// The recent wait that more than half of the durable members reach or exceed; zero if there are no such members.
  std::uint64_t median_ms() const;
  /// The highest of the members that are not down.
  std::uint32_t write_pressure() const noexcept { return write_pressure_; }

  /// True if `wait_ms`, the wait of a member in contact, is at least a lease and four times the median of the other
  /// durable members. So a load that slows all disks makes none of them sick.
  bool is_sick(std::uint64_t wait_ms) const;
  /// Like `is_sick`, but judges by the disks that have reported. For a member that is down, where a doubt costs little.
  bool may_be_sick(std::uint64_t wait_ms) const;

 private:
  Duration lease_;
  std::uint32_t write_pressure_ = 0;
  std::vector<std::uint64_t> recent_ms_;  ///< ascending
  std::size_t unreported_ = 0;            ///< members that this leader has not heard yet; their disks may be slow, too
};

}  // namespace dht::cluster
