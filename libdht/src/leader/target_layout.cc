#include "leader/target_layout.h"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace dht::cluster {

namespace {

/// The nodes that hold a partition. A learner counts as if its copy were complete.
PartitionHolders holding(const PartitionRecord& record, std::uint32_t replicas) {
  PartitionHolders holding{record.primary, record.backups};
  for (const LearnerRecord& learner : record.learners) {
    if (replicas == 1) {
      holding.primary = learner.node;
    } else {
      holding.backups.push_back(learner.node);
    }
  }
  return holding;
}

/// Lists the node as a backup of each partition of which it has an old copy: it needs only the missing changes to
/// become a backup.
void add_old_copies(NodeId node, const std::vector<PartitionId>& partitions, const ClusterMap& map,
                    std::vector<PartitionHolders>& now) {
  if (map.replicas() == 1) return;
  for (const PartitionId p : partitions) {
    if (p >= now.size() || now[p].primary == node || contains(now[p].backups, node)) continue;
    now[p].backups.push_back(node);
  }
}

/// True if every old copy in `now` is also in `before`. Only additional old copies need a new plan.
bool has_no_more(const std::vector<std::vector<PartitionId>>& now,
                 const std::vector<std::vector<PartitionId>>& before) {
  if (now.size() != before.size()) return false;
  for (std::size_t i = 0; i < now.size(); ++i) {
    if (!std::includes(before[i].begin(), before[i].end(), now[i].begin(), now[i].end())) return false;
  }
  return true;
}

}  // namespace

bool TargetLayout::update(const ClusterMap& map, const MoveInputs& inputs) {
  std::vector<ZonedMember> members;
  std::vector<NodeId> silent;
  for (const NodeRecord& node : map.nodes) {
    if (is_target(map, node.id, inputs)) {
      members.push_back({node.id, node.zone_name()});
    } else if (node.state != NodeState::joining && !is_alive(map, node.id, inputs)) {
      silent.push_back(node.id);
    }
  }
  disks_first_.apply(map, inputs.members, members);
  std::vector<std::vector<PartitionId>> old_copies;
  for (const ZonedMember& member : members) {
    std::vector<PartitionId>& partitions = old_copies.emplace_back();
    for (const RetainedCopy& copy : inputs.members.of(member.id).report.old_copies)
      partitions.push_back(copy.partition);
  }
  const bool is_same = map.replicas() == planned_from_.replicas() && members == members_ && silent == silent_ &&
                       has_no_more(old_copies, old_copies_);
  if (is_same && track_changes(map)) return false;
  std::vector<PartitionHolders> now;
  now.reserve(map.partitions.size());
  for (const PartitionRecord& record : map.partitions)
    now.push_back(holding(record, map.replicas()));
  for (std::size_t i = 0; i < members.size(); ++i)
    add_old_copies(members[i].id, old_copies[i], map, now);
  target_ = plan_layout(std::move(now), members, silent, map.replicas());
  unsettled_.clear();
  for (PartitionId p = 0; p < target_.size(); ++p) {
    if (!is_settled(p, map.partitions[p])) unsettled_.insert(unsettled_.end(), p);
  }
  planned_from_ = map;
  last_seen_ = map.partitions;
  members_ = std::move(members);
  silent_ = std::move(silent);
  old_copies_ = std::move(old_copies);
  return true;
}

/// Looks at the partitions that have changed since the last `update`. Returns false if a new plan is needed.
bool TargetLayout::track_changes(const ClusterMap& map) {
  // If no node could hold partitions, the plan only repeats the state at that time. Do not keep such a plan.
  if (members_.empty()) return false;
  for (const std::size_t changed : map.partitions.differing_indices(last_seen_)) {
    const auto p = static_cast<PartitionId>(changed);
    if (!leads_to_target(p, map.partitions[p])) return false;
    unsettled_.erase(p);
    if (!is_settled(p, map.partitions[p])) unsettled_.insert(p);
  }
  last_seen_ = map.partitions;
  return true;
}

/// True if the partition is between its state when the plan was made and its planned state. Its primary must be the
/// primary in one of these two states. Each backup and learner must have a role in one of them.
bool TargetLayout::leads_to_target(PartitionId p, const PartitionRecord& record) const {
  const PartitionRecord& begin = planned_from_.partitions[p];
  const PartitionHolders& target = target_[p];
  if (record.primary != begin.primary && record.primary != target.primary) return false;
  // The plan leaves out each partition whose primary is silent. If such a partition has changed, make a new plan.
  if (std::ranges::binary_search(silent_, target.primary) && record != begin) return false;
  const auto is_expected = [&](NodeId node) {
    return begin.is_held_by(node) || begin.has_learner(node) || target.primary == node ||
           contains(target.backups, node);
  };
  return std::ranges::all_of(record.backups, is_expected) &&
         std::ranges::all_of(record.learners, is_expected, &LearnerRecord::node);
}

bool TargetLayout::is_settled(PartitionId p, const PartitionRecord& record) const {
  return record.learners.empty() && record.primary == target_[p].primary && record.backups == target_[p].backups;
}

}  // namespace dht::cluster
