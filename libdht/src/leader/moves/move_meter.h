// MoveMeter: estimates the rate and the remaining time of all copies together, from the samples of the last ten
// seconds. No decision of the leader depends on it.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "leader/member_tracker.h"

namespace dht::cluster {

struct MoveSample {
  std::map<NodeId, std::uint64_t> sent_bytes{};  ///< the counter of each member that has reported
  std::uint64_t remaining_bytes = 0;
  bool has_catch_ups = false;  ///< the leader does not know how much an old copy has missed
};

/// `planned` is `MoveDriver::planned_copies`. Looks at every partition.
MoveSample sample_moves(const ClusterMap& map, const MemberTracker& members,
                        const std::vector<std::pair<PartitionId, NodeId>>& planned);

class MoveMeter {
 public:
  /// A long lease lengthens all times, because the counters come with the heartbeats.
  explicit MoveMeter(Duration lease);

  bool is_due(Instant now) const;
  void add(Instant now, MoveSample sample);
  /// Call this while nothing moves.
  void reset();
  /// Empty if nothing is left to send, or the last sample is old.
  std::optional<MoveProgress> progress(Instant now) const;

 private:
  struct Point {
    Instant at{};
    std::uint64_t sent_bytes = 0;  ///< by all members since the reset
    std::uint64_t remaining_bytes = 0;
  };

  Duration interval_;
  MoveSample last_;
  std::vector<Point> points_;
  Instant last_sent_{};
};

}  // namespace dht::cluster
