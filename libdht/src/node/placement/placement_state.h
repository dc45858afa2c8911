// PlacementState: the members and ownerships of a node at one moment, and the difference between two such moments.
//
// Thread rule: pure functions.
#pragma once

#include <vector>

#include <dht/placement.h>

namespace dht::node {

struct PlacementState {
  ClusterMapPtr map{};             ///< null without a cluster
  std::vector<Ownership> owned{};  ///< in ascending order of partition
  Instant lease_since{};           ///< see `ClusterTime::lease_since`
};

/// True if `change_between` would find nothing.
bool is_unchanged(const PlacementState& before, const PlacementState& after);
PlacementChange change_between(const PlacementState& before, const PlacementState& after);

}  // namespace dht::node
