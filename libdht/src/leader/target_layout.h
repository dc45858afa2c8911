// TargetLayout: the plan of which nodes should hold each partition. A plan is kept as long as it can be carried out,
// because to check a plan costs much less than to make a new one.
//
// Thread rule: none of its own; use one object from one thread at a time.
#pragma once

#include <vector>

#include "leader/disks_first.h"
#include "leader/move_inputs.h"
#include "plan/layout.h"

namespace dht::cluster {

class TargetLayout {
 public:
  /// Keeps the plan if possible. Makes a new plan, and returns true, if one of these holds:
  /// - Moves from `map` cannot reach the present plan.
  /// - The set of nodes that can hold partitions, the zone of such a node, or the set of silent nodes has changed.
  /// - Members report additional old copies, or the number of copies has changed.
  bool update(const ClusterMap& map, const MoveInputs& inputs);
  /// The planned nodes of each partition. Empty before the first `update`.
  const std::vector<PartitionHolders>& target() const noexcept { return target_; }
  /// The partitions that have learners, or other holders than planned, in the map of the last `update`.
  const std::set<PartitionId>& unsettled() const noexcept { return unsettled_; }

 private:
  bool track_changes(const ClusterMap& map);
  bool leads_to_target(PartitionId p, const PartitionRecord& record) const;
  bool is_settled(PartitionId p, const PartitionRecord& record) const;

  ClusterMap planned_from_;                ///< the map for which the plan was made
  SharedList<PartitionRecord> last_seen_;  ///< the partitions at the last `update`
  std::set<PartitionId> unsettled_;
  DisksFirst disks_first_;
  std::vector<ZonedMember> members_;  ///< the names of the zones point into `planned_from_`
  std::vector<NodeId> silent_;
  std::vector<std::vector<PartitionId>> old_copies_;  ///< for each member: the partitions that it has an old copy of
  std::vector<PartitionHolders> target_;
};

}  // namespace dht::cluster
