#include "leader/moves/failover.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "leader/moves/absence.h"

namespace dht::cluster {
namespace {

using Sealed = MemberTracker::SealedBackup;

/// Returns the living backups with their positions. Returns an empty list if a living backup has not reported yet.
std::vector<Sealed> survivors(const PartitionRecord& record, const std::vector<Sealed>& sealed, const ClusterMap& map,
                              const LeaderContext& context) {
  std::vector<Sealed> found;
  for (const NodeId backup : record.backups) {
    if (is_down(map, backup) || !context.is_alive(backup)) continue;
    const auto spoken =
        std::find_if(sealed.begin(), sealed.end(), [backup](const Sealed& one) { return one.backup == backup; });
    if (spoken == sealed.end()) return {};
    found.push_back(*spoken);
  }
  return found;
}

/// An outlier that is ahead of a sound copy can neither be its backup, nor should it be the primary. Its further
/// changes were not acknowledged, unless the sound copy may have lost writes.
void drop_outliers_ahead(PartitionId partition, const MemberTracker& members, std::vector<Sealed>& left) {
  std::optional<Sealed> best;
  for (const Sealed& one : left) {
    if (members.outliers().contains(one.backup) || members.of(one.backup).find(partition)->uncompared) continue;
    if (!best || one.at > best->at) best = one;
  }
  if (!best) return;
  std::erase_if(left, [&](const Sealed& one) { return members.outliers().contains(one.backup) && one.at > best->at; });
}

}  // namespace

void remove_backups_without_copy(const LeaderContext& context, MapChange& change) {
  for (const auto& [node, member] : context.members.all()) {
    for (const PartitionReport& report : member.report.partitions) {
      if (std::ranges::find(report.lost_backups, node) == report.lost_backups.end()) continue;
      if (report.partition >= change.map().partitions.size()) continue;
      const PartitionRecord& record = change.map().partitions[report.partition];
      const bool is_current = record.epoch == report.epoch && record.has_backup(node);
      if (is_current && is_down(change.map(), record.primary)) change.remove_backup(report.partition, node);
    }
  }
}

void fail_over(const LeaderContext& context, const Exclusions& exclusions, Duration patience, MapChange& change) {
  const auto sealed = context.members.sealed_backups(*context.map);
  std::map<NodeId, std::int64_t> loads;
  if (sealed.empty()) return;
  for (const PartitionRecord& record : change.map().partitions)
    ++loads[record.primary];
  for (const auto& [partition, spoken] : sealed) {
    const PartitionRecord record = change.map().partitions[partition];
    const bool was_down = is_down(*context.map, record.primary);
    if (!was_down || !is_down(change.map(), record.primary) || record != context.map->partitions[partition]) continue;
    std::vector<Sealed> left = survivors(record, spoken, change.map(), context);
    drop_outliers_ahead(partition, context.members, left);
    if (left.empty()) continue;
    const auto is_worse = [&](const Sealed& one) { return context.members.is_worse(one.backup, record.primary); };
    const bool may_return = context.map->is_durable(record.primary) &&
                            !is_overdue(record.primary, *context.map, context.members, context.now, patience);
    if (may_return && std::ranges::all_of(left, is_worse)) continue;
    // One uncompared copy is not enough; see suspect_partitions.h.
    if (left.size() == 1 && context.members.of(left.front().backup).find(partition)->uncompared) continue;
    // Of the backups with the greatest position, take one that is no outlier, then one that is not excluded, and then
    // the primary of the fewest partitions. An excluded member runs while the minimum of copies needs it.
    const auto furthest = std::ranges::max_element(left, {}, [&](const Sealed& one) {
      const bool is_sound = !context.members.outliers().contains(one.backup);
      return std::tuple(one.at, is_sound, !exclusions.contains(one.backup), -loads[one.backup], one.backup);
    });
    std::vector<NodeId> others;
    for (const Sealed& one : left) {
      if (one.backup != furthest->backup) others.push_back(one.backup);
    }
    ++loads[furthest->backup];
    change.fail_over(partition, furthest->backup, std::move(others));
  }
}

void hand_over_to_backups_ahead(const LeaderContext& context, MapChange& change) {
  for (const auto& [partition, report] : context.members.reports_of_primaries(*context.map)) {
    const NodeId ahead = report->backup_ahead;
    if (!ahead) continue;
    const PartitionRecord& record = change.map().partitions[partition];
    if (record.epoch != report->epoch || !record.has_backup(ahead)) continue;
    if (!is_member(change.map().find(ahead)) || !context.is_alive(ahead)) continue;
    std::vector<NodeId> backups = record.backups;
    std::ranges::replace(backups, ahead, record.primary);
    change.hand_over(partition, ahead, std::move(backups));
  }
}

void reopen_partitions_of(NodeId primary, MapChange& change) {
  for (PartitionId p = 0; p < change.map().partitions.size(); ++p) {
    const PartitionRecord& record = change.map().partitions[p];
    if (record.primary == primary && !record.backups.empty()) change.reopen_primary(p);
  }
}

}  // namespace dht::cluster
