// FormerMembers: the nodes that this process has seen leave its cluster, or be removed from it. Their addresses often
// stay in the seed addresses of the others.
//
// Pure. Thread rule: one strand.
#pragma once

#include <algorithm>
#include <cstddef>
#include <deque>

#include <dht/cluster_map.h>

#include "map/node_roles.h"

namespace dht::cluster {

class FormerMembers {
 public:
  static constexpr std::size_t kMostKept = 1024;

  /// Call this for each map that the node takes. A map of another table has no former members.
  void follow(const ClusterMap& before, const ClusterMap& map) {
    if (map.table() != before.table()) return newest_last_.clear();
    for (const NodeRecord& node : before.nodes) {
      if (node.state == NodeState::joining || has_joined(map, node.id)) continue;
      if (newest_last_.size() == kMostKept) newest_last_.pop_front();
      newest_last_.push_back(node.id);
    }
  }

  /// Also true for a node that has come back.
  bool contains(NodeId node) const { return std::ranges::contains(newest_last_, node); }

 private:
  std::deque<NodeId> newest_last_;
};

}  // namespace dht::cluster
