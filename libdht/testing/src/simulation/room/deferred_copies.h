// DeferredCopies tells from the maps for how long the leader may defer copies, because a member has failed to take one.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstddef>
#include <optional>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

namespace dht::testing::simulation {

/// For any cause, such as a lack of room, a crash, or a new plan.
inline bool has_failed_to_copy(NodeId node, const PartitionRecord& before, const PartitionRecord& after) {
  return before.has_learner(node) && !after.has_learner(node) && !after.is_held_by(node);
}

class DeferredCopies {
 public:
  void on_new_map(const ClusterMapPtr& map, Instant now) {
    if (last_ && has_failure(*map)) {
      first_failure_ = first_failure_.value_or(now);
      last_failure_ = now;
    }
    last_ = map;
  }

  /// When the leader has planned the deferred copies again, at the latest. Its pause begins at 30 leases and doubles
  /// (leader/room_doubt.cc), so it is at most 30 leases longer than all earlier pauses together. These lie between the
  /// first and the last failure.
  std::optional<Instant> retried_by(Duration lease) const {
    constexpr int kFirstPauseLeases = 30;
    if (!first_failure_) return std::nullopt;
    return last_failure_ + lease * kFirstPauseLeases + (last_failure_ - *first_failure_);
  }

 private:
  bool has_failure(const ClusterMap& map) const {
    for (const std::size_t p : map.partitions.differing_indices(last_->partitions)) {
      for (const NodeRecord& node : map.nodes) {
        if (has_failed_to_copy(node.id, last_->partitions[p], map.partitions[p])) return true;
      }
    }
    return false;
  }

  ClusterMapPtr last_;
  std::optional<Instant> first_failure_;
  Instant last_failure_{};
};

}  // namespace dht::testing::simulation
