#include "node/placement/placement_state.h"

#include <algorithm>
#include <utility>

#include "map/node_roles.h"

namespace dht::node {
namespace {

bool is_same_ownership(const Ownership& a, const Ownership& b) {
  return a.partition == b.partition && a.term == b.term && a.cluster == b.cluster;
}

std::vector<Ownership> owned_only_in(const PlacementState& state, const PlacementState& other) {
  std::vector<Ownership> owned;
  for (const Ownership& one : state.owned) {
    const auto found = std::ranges::lower_bound(other.owned, one.partition, {}, &Ownership::partition);
    const bool is_in_both = found != other.owned.end() && is_same_ownership(*found, one);
    if (!is_in_both || state.lease_since != other.lease_since) owned.push_back(one);
  }
  return owned;
}

std::vector<NodeRecord> members_only_in(const ClusterMapPtr& map, const ClusterMapPtr& other) {
  std::vector<NodeRecord> members;
  if (!map || map == other) return members;
  for (const NodeRecord& node : map->nodes) {
    const NodeRecord* const found = other ? other->find(node.id) : nullptr;
    const bool is_in_both =
        cluster::is_member(found) && found->address == node.address && found->metadata == node.metadata;
    if (cluster::is_member(&node) && !is_in_both) members.push_back(node);
  }
  return members;
}

}  // namespace

bool is_unchanged(const PlacementState& before, const PlacementState& after) {
  return before.map == after.map && (after.owned.empty() || before.lease_since == after.lease_since) &&
         std::ranges::equal(before.owned, after.owned, is_same_ownership);
}

PlacementChange change_between(const PlacementState& before, const PlacementState& after) {
  std::vector<PartitionId> lost;
  for (const Ownership& one : owned_only_in(before, after))
    lost.push_back(one.partition);
  return {.before = before.map,
          .after = after.map,
          .gained = owned_only_in(after, before),
          .lost = std::move(lost),
          .members_up = members_only_in(after.map, before.map),
          .members_down = members_only_in(before.map, after.map)};
}

}  // namespace dht::node
