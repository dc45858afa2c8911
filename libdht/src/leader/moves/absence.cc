#include "leader/moves/absence.h"

#include <algorithm>
#include <unordered_set>
#include <utility>

#include "leader/leader_context.h"
#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::cluster {
namespace {

using Absence = TrackedMember::Absence;

bool is_lost(NodeId backup, PartitionId partition, const ClusterMap& map, const MemberTracker& members) {
  const PartitionReport* report = members.of(map.partitions[partition].primary).find(partition);
  return report != nullptr && contains(report->lost_backups, backup);
}

/// A member that leaves or sheds its copies takes none back, so the others must not wait for it either.
bool is_present(NodeId node, const ClusterMap& map, const MoveInputs& inputs) {
  const bool takes_none = !is_active(map, node) || inputs.members.of(node).sheds_copies();
  return takes_none ? is_alive(map, node, inputs) : is_target(map, node, inputs);
}

/// True if the absent node is back. A node that a primary can no longer reach may still count as alive for one lease.
/// So a node that was not marked as down is back only if it is alive after that time.
bool is_back(NodeId node, const Absence& absence, const ClusterMap& map, const MoveInputs& inputs,
             const AbsenceLimits& limits) {
  return is_present(node, map, inputs) && (absence.was_down || inputs.now - absence.since > limits.lease);
}

/// Returns the node's absence. If the node was not absent, its absence begins now.
Absence& absence_of(NodeId node, const MoveInputs& inputs) {
  std::optional<Absence>& absence = inputs.members.find(node)->absence;
  if (!absence) absence.emplace(Absence{.since = inputs.now});
  return *absence;
}

}  // namespace

void note_absences(const ClusterMap& chosen, const ClusterMap& next, const MoveInputs& inputs,
                   const AbsenceLimits& limits) {
  if (limits.patience == Duration{0}) return;
  for (auto& [node, member] : inputs.members.all()) {
    if (!member.absence) continue;
    if (next.find(node) == nullptr || is_back(node, *member.absence, next, inputs, limits)) member.absence.reset();
  }
  for (const NodeRecord& node : next.nodes) {
    if (node.state != NodeState::down || !node.is_durable) continue;
    Absence& absence = absence_of(node.id, inputs);
    if (std::exchange(absence.was_down, true)) continue;
    // The member may still have been catching up after an earlier absence.
    for (const RetainedCopy& copy : inputs.members.of(node.id).report.old_copies)
      absence.partitions.insert(copy.partition);
    for (const auto& [partition, revision] : inputs.members.of(node.id).released_at)
      absence.partitions.insert(partition);
    const bool is_known = inputs.members.of(node.id).reported_at.has_value() || is_down(chosen, node.id);
    for (PartitionId p = 0; p < chosen.partitions.size(); ++p) {
      const auto has_old_copy = [&](const LearnerRecord& one) { return one.node == node.id && one.has_old_copy; };
      const bool may_have_one = !is_known && chosen.partitions[p].holders() < chosen.replicas();
      if (may_have_one || std::ranges::any_of(chosen.partitions[p].learners, has_old_copy))
        absence.partitions.insert(p);
    }
  }
  for (const std::size_t changed : next.partitions.differing_indices(chosen.partitions)) {
    const auto p = static_cast<PartitionId>(changed);
    const PartitionRecord& before = chosen.partitions[p];
    for (const NodeId node : everybody({before.primary, before.backups})) {
      if (next.partitions[p].is_held_by(node) || !next.is_durable(node)) continue;
      const bool goes =
          inputs.is_stepping_aside(node) || !is_alive(next, node, inputs) || is_lost(node, p, chosen, inputs.members);
      if (goes) absence_of(node, inputs).partitions.insert(p);
    }
  }
}

void inherit_absences(const ClusterMap& map, const MoveInputs& inputs, const AbsenceLimits& limits) {
  if (limits.patience == Duration{0}) return;
  std::set<PartitionId> lacking;
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    if (record.holders() >= map.replicas()) continue;
    // Neither a short partition nor a member that catches up shows that the patience has ended.
    if (!map.is_short(record) && !std::ranges::all_of(record.learners, &LearnerRecord::has_old_copy)) return;
    lacking.insert(lacking.end(), p);
  }
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::down && node.is_durable) absence_of(node.id, inputs).partitions = lacking;
  }
}

void note_released_copies(const ClusterMap& chosen, const ClusterMap& next, MemberTracker& members) {
  for (const std::size_t changed : next.partitions.differing_indices(chosen.partitions)) {
    const auto p = static_cast<PartitionId>(changed);
    const auto note = [&](NodeId node, bool is_old_copy) {
      TrackedMember* member = members.find(node);
      if (member == nullptr || holds_or_learns(next.partitions[p], node)) return;
      const bool is_kept =
          is_old_copy || member->is_damaged() || !member->report.old_copies.empty() || must_keep_copy(next, p, node);
      if (is_kept) member->released_at[p] = next.revision;
    };
    for (const NodeId backup : chosen.partitions[p].backups)
      note(backup, false);
    for (const LearnerRecord& learner : chosen.partitions[p].learners)
      note(learner.node, learner.has_old_copy);
  }
}

AwaitedMembers::AwaitedMembers(const ClusterMap& map, const MoveInputs& inputs, const AbsenceLimits& limits) {
  if (limits.patience == Duration{0}) return;
  const std::set<NodeId> replaced = replaced_nodes(map);
  for (const auto& [node, member] : inputs.members.all()) {
    if (is_stepping_aside(member, inputs.now)) by_node_.emplace(node, inputs.now + limits.patience);
    if (!member.absence || map.find(node) == nullptr || replaced.contains(node)) continue;
    if (is_back(node, *member.absence, map, inputs, limits)) continue;
    const Instant until = member.absence->since + (is_present(node, map, inputs) ? limits.lease : limits.patience);
    if (until <= inputs.now) continue;
    by_node_.emplace(node, until);
    for (const PartitionId partition : member.absence->partitions)
      by_former_partition_.emplace(partition, until);
  }
}

std::optional<Instant> AwaitedMembers::until(PartitionId partition, const PartitionRecord& record) const {
  if (by_node_.empty()) return std::nullopt;
  for (const NodeId holder : everybody({record.primary, record.backups})) {
    if (const auto found = by_node_.find(holder); found != by_node_.end()) return found->second;
  }
  const auto found = by_former_partition_.find(partition);
  return found != by_former_partition_.end() ? std::optional(found->second) : std::nullopt;
}

bool is_overdue(NodeId node, const ClusterMap& map, const MemberTracker& members, Instant now, Duration patience) {
  if (!is_down(map, node)) return false;
  const std::optional<Absence>& absence = members.of(node).absence;
  return patience == Duration{0} || (absence && now - absence->since >= patience);
}

std::set<NodeId> replaced_nodes(const ClusterMap& map) {
  std::set<NodeId> replaced;
  if (std::ranges::count(map.nodes, NodeState::down, &NodeRecord::state) == 0) return replaced;
  std::unordered_set<std::string_view> living;
  for (const NodeRecord& node : map.nodes) {
    if (is_member(&node)) living.insert(node.name);
  }
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::down && living.contains(node.name)) replaced.insert(node.id);
  }
  return replaced;
}

}  // namespace dht::cluster
