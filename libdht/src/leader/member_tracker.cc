#include "leader/member_tracker.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/no_destructor.h"
#include "map/node_roles.h"

namespace dht::cluster {

bool TrackedMember::acknowledge(Revision revision) {
  acknowledged = std::max(acknowledged, revision);
  if (!joined_at || acknowledged < *joined_at) return false;
  joined_at.reset();
  return true;
}

void TrackedMember::take_symptoms(const NodeReport& newer) {
  report.symptoms = newer.symptoms;
  report.sync_pending_ms = newer.sync_pending_ms;
  report.sync_recent_ms = newer.sync_recent_ms;
  report.write_pressure = newer.write_pressure;
}

const PartitionReport* TrackedMember::find(PartitionId partition) const {
  const auto found = std::ranges::lower_bound(report.partitions, partition, {}, &PartitionReport::partition);
  return found != report.partitions.end() && found->partition == partition ? &*found : nullptr;
}

bool TrackedMember::has_hole(PartitionId partition) const {
  const PartitionReport* const copy = is_damaged() ? find(partition) : nullptr;
  return copy != nullptr && copy->has_hole;
}

bool TrackedMember::is_verified_for(const TrackedMember& damaged) const {
  const ScrubRequest request = damaged.report.usage.scrub.value_or(ScrubStatus{}).requested;
  return request != 0 && !is_damaged() && report.usage.scrub.value_or(ScrubStatus{}).completed >= request;
}

const RetainedCopy* TrackedMember::find_old_copy(PartitionId partition) const {
  const auto found = std::ranges::lower_bound(report.old_copies, partition, {}, &RetainedCopy::partition);
  return found != report.old_copies.end() && found->partition == partition ? &*found : nullptr;
}

std::optional<ReplicaPosition> TrackedMember::old_copy(PartitionId partition) const {
  const RetainedCopy* const copy = find_old_copy(partition);
  return copy != nullptr ? std::optional(copy->at) : std::nullopt;
}

bool TrackedMember::may_hold_copies(ClusterId of) const {
  return !reported_at || std::ranges::find(report.copies_of, of) != report.copies_of.end();
}

bool has_same_address(const NodeRecord& a, const NodeRecord& b) {
  return a.name == b.name && a.address == b.address && a.metadata == b.metadata && a.zone == b.zone;
}

MemberTracker::MemberTracker(NodeId self, const ClusterMap& map) : self_(self) {
  adopt(map, map);
  for (const NodeRecord& node : map.nodes) {
    if (node.is_durable && is_member(&node) && map.revision > 1) records_[node.id].awaited_report = map.revision;
  }
}

const TrackedMember& MemberTracker::of(NodeId node) const {
  static const base::NoDestructor<TrackedMember> kUnknown;
  const auto found = records_.find(node);
  return found != records_.end() ? found->second : *kUnknown;
}

TrackedMember* MemberTracker::find(NodeId node) {
  const auto found = records_.find(node);
  return found != records_.end() ? &found->second : nullptr;
}

void MemberTracker::adopt(const ClusterMap& before, const ClusterMap& map) {
  const auto is_removed = [&](const auto& item) { return map.find(item.first) == nullptr; };
  if (std::erase_if(records_, is_removed) != 0) collect_outliers();
  for (const NodeRecord& node : map.nodes)
    follow(before.find(node.id), node, map.revision);
  backups_of_.clear();
  count_entries(map);
}

/// Computes `entries_` again. Clears the statistics of each member that is down and is primary of no partition. The new
/// primaries of its former partitions report the same entries, which must not count twice.
void MemberTracker::count_entries(const ClusterMap& map) {
  std::set<NodeId> failed_over;
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::down && of(node.id).report.statistics.entries > 0) failed_over.insert(node.id);
  }
  for (PartitionId p = 0; !failed_over.empty() && p < map.partitions.size(); ++p)
    failed_over.erase(map.partitions[p].primary);
  entries_ = expiring_ = 0;
  for (auto& [node, member] : records_) {
    if (failed_over.contains(node)) member.report.statistics = {};
    entries_ += member.report.statistics.entries;
    expiring_ += expiring_in(member.report);
  }
}

bool MemberTracker::take_report(TrackedMember& member, NodeReport report, Revision revision) {
  std::ranges::stable_sort(report.partitions, {}, &PartitionReport::partition);
  const bool has_settled = std::erase_if(member.released_at, [&](const auto& at) { return at.second <= revision; }) > 0;
  const auto completed_scrub = [](const NodeReport& of) { return of.usage.scrub.value_or(ScrubStatus{}).completed; };
  const bool has_news = has_settled || !member.reported_at || member.report.partitions != report.partitions ||
                        member.report.old_copies != report.old_copies || member.report.damage != report.damage ||
                        completed_scrub(member.report) != completed_scrub(report) ||
                        member.report.usage.weight != report.usage.weight || (report.is_full && !member.report.is_full);
  const bool has_new_differences = member.report.differences != report.differences;
  entries_ += report.statistics.entries - member.report.statistics.entries;
  expiring_ += expiring_in(report) - expiring_in(member.report);
  member.report = std::move(report);
  member.reported_at = revision;
  if (has_new_differences) collect_outliers();
  return has_news || has_new_differences;
}

void MemberTracker::collect_outliers() {
  outliers_.clear();
  for (const auto& [node, member] : records_) {
    for (const CopyFault& difference : member.report.differences) {
      if (difference.outlier) outliers_.insert(difference.outlier);
    }
  }
}

bool MemberTracker::is_forked(NodeId node) const {
  const Warning warning{.kind = Warning::Kind::forked_member, .node = node};
  return std::ranges::any_of(
      records_, [&](const auto& item) { return std::ranges::count(item.second.report.warnings, warning) != 0; });
}

wire::NodeNumbers MemberTracker::evicting_backups(NodeId primary, const ClusterMap& map) {
  wire::NodeNumbers evicting;
  if (map.settings.when_full != WhenFull::evict) return evicting;
  if (backups_of_.empty()) {
    for (const PartitionRecord& record : map.partitions)
      backups_of_[record.primary].insert(record.backups.begin(), record.backups.end());
  }
  const auto backups = backups_of_.find(primary);
  if (backups == backups_of_.end()) return evicting;
  for (const NodeId backup : backups->second) {
    const std::uint32_t ppm = of(backup).report.eviction_ppm;
    if (ppm != 0 && !is_down(map, backup)) evicting.emplace_back(backup, ppm);
  }
  return evicting;
}

void MemberTracker::follow(const NodeRecord* before, const NodeRecord& node, Revision revision) {
  TrackedMember& member = records_[node.id];
  const bool is_new = before == nullptr || before->state == NodeState::joining;
  const bool was_down = before != nullptr && before->state == NodeState::down;
  if (is_member(&node) && node.id != self_) {
    if (is_new) member.joined_at = revision;
    if (was_down && node.is_durable) member.returned_at = revision;
  }
  if (!is_member(&node)) member.returned_at = member.awaited_report = std::nullopt;
  if (node.state == NodeState::down) member.step_aside.reset();
  if (node.state == NodeState::down) member.suspect_since.reset();
  if (member.moved_to && has_same_address(*member.moved_to, node)) member.moved_to.reset();
}

std::map<PartitionId, const PartitionReport*> MemberTracker::reports_of_primaries(const ClusterMap& map) const {
  std::map<PartitionId, const PartitionReport*> by_partition;
  for (const auto& [node, member] : records_) {
    for (const PartitionReport& report : member.report.partitions) {
      if (report.partition >= map.partitions.size()) continue;
      const PartitionRecord& partition = map.partitions[report.partition];
      if (partition.primary == node && partition.epoch == report.epoch) by_partition[report.partition] = &report;
    }
  }
  return by_partition;
}

std::map<PartitionId, std::vector<MemberTracker::SealedBackup>> MemberTracker::sealed_backups(
    const ClusterMap& map) const {
  std::map<PartitionId, std::vector<SealedBackup>> by_partition;
  for (const auto& [node, member] : records_) {
    for (const PartitionReport& report : member.report.partitions) {
      if (!report.sealed_at || report.suspect || report.partition >= map.partitions.size()) continue;
      const PartitionRecord& partition = map.partitions[report.partition];
      if (partition.has_backup(node) && partition.epoch == report.epoch)
        by_partition[report.partition].push_back({node, *report.sealed_at});
    }
  }
  return by_partition;
}

std::optional<MemberTracker::LocatedCopy> MemberTracker::newest_old_copy(PartitionId partition,
                                                                         const ClusterMap& map) const {
  std::optional<LocatedCopy> best;
  for (const NodeRecord& node : map.nodes) {
    const auto at = is_member(&node) ? of(node.id).old_copy(partition) : std::nullopt;
    if (at && (!best || *at > best->at)) best = LocatedCopy{node.id, *at};
  }
  return best;
}

}  // namespace dht::cluster
