#include "leader/requests/automatic_minimum.h"

#include <algorithm>
#include <set>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

/// The members that run and do not leave.
std::set<NodeId> remaining_members(const ClusterMap& map, const LeaderContext& context) {
  std::set<NodeId> remaining;
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::active && context.is_alive(node.id)) remaining.insert(node.id);
  }
  return remaining;
}

bool has_member_without_syncs(const ClusterMap& map, const LeaderContext& context) {
  return std::ranges::any_of(context.members.all(), [&map](const auto& item) {
    return item.second.skips_syncs && has_joined(map, item.first);
  });
}

bool has_three_copies_of_all(const ClusterMap& map, const LeaderContext& context) {
  std::set<NodeId> holders = remaining_members(map, context);
  // Only a report tells whether a member syncs.
  const auto has_reported = [&context](NodeId node) { return context.members.of(node).reported_at.has_value(); };
  if (!std::ranges::all_of(holders, has_reported)) return false;
  std::erase_if(holders, [&context](NodeId node) { return context.members.of(node).is_damaged(); });
  return std::ranges::all_of(map.partitions, [&holders](const PartitionRecord& record) {
    return count_holders(record, [&holders](NodeId node) { return holders.contains(node); }) >= kCopiesForMinimum;
  });
}

}  // namespace

void fit_automatic_minimum(const LeaderContext& context, MapChange& change) {
  const ClusterMap& map = change.map();
  if (!map.copies.is_automatic) return;
  const bool has_members = map.nodes.size() >= kCopiesForMinimum;
  if (!has_members || map.replicas() < kCopiesForMinimum || has_member_without_syncs(map, context)) {
    change.set_automatic_minimum(1);
  } else if (map.copies.minimum == 1 && has_three_copies_of_all(map, context)) {
    change.set_automatic_minimum(kAutomaticMinimum);
  }
}

void fit_minimum_to_departure(const LeaderContext& context, MapChange& change) {
  const ClusterMap& map = change.map();
  if (map.copies.is_automatic && remaining_members(map, context).size() < kCopiesForMinimum)
    change.set_automatic_minimum(1);
}

void fit_minimum_to_stalled_leave(const LeaderContext& context, MapChange& change) {
  const ClusterMap& map = change.map();
  if (!map.copies.is_automatic || !std::ranges::contains(map.nodes, NodeState::leaving, &NodeRecord::state)) return;
  std::set<NodeId> takers = remaining_members(map, context);
  std::erase_if(takers, [&context](NodeId node) { return context.members.of(node).is_damaged(); });
  if (takers.size() < map.copies.minimum) change.set_automatic_minimum(1);
}

}  // namespace dht::cluster
