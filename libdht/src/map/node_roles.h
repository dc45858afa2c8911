// What a cluster map says about the roles of its nodes.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include <dht/cluster_map.h>

namespace dht::cluster {

/// The node's name, or its id if the map does not list the node.
inline std::string name_in(const ClusterMap& map, NodeId id) {
  const NodeRecord* const node = map.find(id);
  return node != nullptr ? node->name : to_string(id);
}

/// True for an active or leaving node. False for a member that is down: nobody waits for its acknowledgements.
inline bool is_member(const NodeRecord* node) {
  return node != nullptr && (node->state == NodeState::active || node->state == NodeState::leaving);
}

/// True if the map lists the node in any other state than joining, even as down.
inline bool has_joined(const ClusterMap& map, NodeId id) {
  const NodeRecord* node = map.find(id);
  return node != nullptr && node->state != NodeState::joining;
}

/// True if this node is the only node in the map. If this node was removed, the only node in its map may be
/// another node.
inline bool is_alone(const ClusterMap& map, NodeId id) { return map.nodes.size() == 1 && map.nodes.front().id == id; }

/// The number of members that are not down.
inline std::size_t count_members(const ClusterMap& map) {
  return static_cast<std::size_t>(
      std::ranges::count_if(map.nodes, [](const NodeRecord& node) { return is_member(&node); }));
}

inline bool is_active(const ClusterMap& map, NodeId id) {
  const NodeRecord* node = map.find(id);
  return node != nullptr && node->state == NodeState::active;
}

inline bool is_down(const ClusterMap& map, NodeId id) {
  const NodeRecord* node = map.find(id);
  return node != nullptr && node->state == NodeState::down;
}

/// Counts the partitions whose primary is the node.
inline std::uint64_t primaries_of(const ClusterMap& map, NodeId node) {
  return static_cast<std::uint64_t>(std::ranges::count(map.partitions, node, &PartitionRecord::primary));
}

inline bool holds_any_partition(const ClusterMap& map, NodeId node) {
  return std::ranges::any_of(map.partitions, [node](const PartitionRecord& record) { return record.is_held_by(node); });
}

/// True if the node is the partition's primary, a backup or a learner.
inline bool holds_or_learns(const PartitionRecord& record, NodeId node) {
  return record.is_held_by(node) || record.has_learner(node);
}

inline bool holds_or_learns_any_partition(const ClusterMap& map, NodeId node) {
  return std::ranges::any_of(map.partitions,
                             [node](const PartitionRecord& record) { return holds_or_learns(record, node); });
}

/// True if any partition has a learner, so a copy is in flight.
inline bool has_learners(const ClusterMap& map) {
  return std::ranges::any_of(map.partitions, [](const PartitionRecord& record) { return !record.learners.empty(); });
}

/// True if the node can be removed from the map: it has no role in any partition, and no vote.
inline bool is_removable(const ClusterMap& map, NodeId node) {
  return !map.is_voter(node) && !holds_or_learns_any_partition(map, node);
}

}  // namespace dht::cluster
