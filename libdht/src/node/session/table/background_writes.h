// BackgroundWrites: decides when a primary defers the changes that no client waits for.
//
// A stopped backup with a disk stays a holder until its partition's next change. So a change during a stop of the
// cluster would leave the partition only on the members that stop later, and it could not be served without them.
// A client's write ends the wait, because it makes the leader remove the stopped backup.
//
// Thread rule: the strand.
#pragma once

#include <algorithm>
#include <vector>

#include <dht/cluster_map.h>

#include "node/session/table/partition_table.h"

namespace dht::node {

/// The stops that a node knows of.
struct PlannedStops {
  bool of_this_node = false;
  std::vector<NodeId> draining{};  ///< see `MembershipView::draining`
};

class BackgroundWrites {
 public:
  BackgroundWrites(const PartitionTable& table, const PlannedStops& stops) noexcept : table_(table), stops_(stops) {}

  /// True if a backup with a disk is out of reach, or may stop before it has the change. Call it under the slot's lock.
  bool must_wait(PrimaryRole& primary) const {
    const auto may_miss_change = [this](const replica::StreamSender& stream) {
      if (!stream.is_backup() || stream.is_lost()) return false;
      const NodeId backup = stream.follower();
      const bool may_stop = stops_.of_this_node || std::ranges::contains(stops_.draining, backup);
      if (stream.is_flowing() && !may_stop) return false;
      return table_.read_map([backup](const ClusterMap& map) { return map.is_durable(backup); });
    };
    return std::ranges::any_of(primary.followers().streams(), may_miss_change);
  }

 private:
  const PartitionTable& table_;
  const PlannedStops& stops_;
};

}  // namespace dht::node
