// MoveInputs: what the leader needs, besides the map, to decide which partitions to move.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <algorithm>
#include <map>
#include <set>
#include <vector>

#include <dht/cluster_map.h>
#include <dht/scheduler.h>

#include "leader/health/exclusions.h"
#include "leader/member_tracker.h"
#include "leader/requests/step_aside.h"
#include "lease/lease_table.h"
#include "plan/layout.h"

namespace dht::cluster {

struct MoveInputs {
  const lease::LeaseTable& grants;
  MemberTracker& members;
  const Exclusions& exclusions;
  const std::set<NodeId>& ineligible;    ///< active nodes that must not get a partition
  const std::set<PartitionId>& suspect;  ///< partitions that must not move; see suspect_partitions.h
  Instant now;
  NodeId departing{};  ///< the leader, while it waits to hand the leadership over

  bool is_stepping_aside(NodeId node) const { return cluster::is_stepping_aside(members.of(node), now); }
  /// True if any backup should take the place of this primary, whatever the plan says.
  bool must_hand_over(NodeId node) const { return is_stepping_aside(node) || members.of(node).sheds_copies(); }
  bool is_outlier(NodeId node) const { return members.outliers().contains(node); }
  /// A primary that will return keeps its partition from an outlier, whose catch-ups would overwrite right entries.
  bool keeps_from(NodeId primary, NodeId node) const {
    return is_stepping_aside(primary) && members.is_worse(node, primary);
  }
};

template <typename T>
bool contains(const std::vector<T>& list, const T& item) {
  return std::find(list.begin(), list.end(), item) != list.end();
}

/// True if the node may get partitions.
inline bool is_target(const ClusterMap& map, NodeId id, const MoveInputs& inputs) {
  const NodeRecord* node = map.find(id);
  return node != nullptr && node->state == NodeState::active && inputs.grants.is_alive(id, inputs.now) &&
         !inputs.ineligible.contains(id) && !inputs.members.of(id).sheds_copies();
}

inline bool is_alive(const ClusterMap& map, NodeId id, const MoveInputs& inputs) {
  const NodeRecord* node = map.find(id);
  return node != nullptr && node->state != NodeState::down && inputs.grants.is_alive(id, inputs.now);
}

/// Returns a backup that may become the primary and is no outlier, or an empty id.
inline NodeId sound_backup(PartitionId p, const ClusterMap& map, const MoveInputs& inputs) {
  for (const NodeId backup : map.partitions[p].backups) {
    if (is_target(map, backup, inputs) && !inputs.is_outlier(backup)) return backup;
  }
  return {};
}

/// True if the primary is an outlier, and a backup can take over. The primary sends no copy until then.
inline bool has_replaceable_outlier(PartitionId p, const ClusterMap& map, const MoveInputs& inputs) {
  return inputs.is_outlier(map.partitions[p].primary) && sound_backup(p, map, inputs);
}

inline const PartitionReport* report_on(PartitionId p, const std::map<PartitionId, const PartitionReport*>& reports) {
  const auto found = reports.find(p);
  return found != reports.end() ? found->second : nullptr;
}

/// Returns the backups and the primary of a partition.
inline std::vector<NodeId> everybody(const PartitionHolders& holding) {
  std::vector<NodeId> nodes = holding.backups;
  nodes.push_back(holding.primary);
  return nodes;
}

}  // namespace dht::cluster
