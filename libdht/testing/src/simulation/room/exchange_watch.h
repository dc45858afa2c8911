// ExchangeWatch checks "exchanges end", "zones stay" and "no needless move" (dht/testing/simulation.h), in a healthy
// cluster whose table does not change.
//
// Thread rule: that of the timeline.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "room_clients.h"

namespace dht::testing::simulation {

class ExchangeWatch {
 public:
  ExchangeWatch(ClusterMapPtr map, const RoomPlan& plan, const RoomClients::Ballast& ballast, Findings& findings);

  void on_new_map(const ClusterMapPtr& map);
  /// Call this when the map is at rest.
  void judge() const;
  /// True if no member comes near the threshold for exchanges, by its share of the weights or of the copies.
  bool are_near_shares(const std::vector<std::pair<NodeId, std::uint32_t>>& weights) const;

 private:
  ClusterMapPtr first_;
  ClusterMapPtr last_;
  Findings& findings_;
  std::vector<std::uint64_t> bytes_;  ///< by partition
  std::uint64_t all_bytes_ = 0;       ///< of all copies
  std::uint64_t moved_bytes_ = 0;
  std::set<std::pair<PartitionId, NodeId>> given_;
  std::map<NodeId, std::uint64_t> failed_bytes_;  ///< of the last copy that the member has failed to take
};

}  // namespace dht::testing::simulation
