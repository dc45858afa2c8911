#include "leader/integrity/suspect_partitions.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "leader/integrity/eligible_copies.h"
#include "leader/moves/absence.h"
#include "leader/moves/move_inputs.h"
#include "model/hybrid_clock.h"

namespace dht::cluster {
namespace {

bool reports_no_copy(NodeId backup, PartitionId partition, const LeaderContext& context) {
  const PartitionReport* const report = context.members.of(backup).find(partition);
  return report != nullptr && contains(report->lost_backups, backup);
}

/// The clock of a machine that has just lost power may be far off.
std::uint64_t median_wall_ms(const LeaderContext& context) {
  std::vector<std::uint64_t> clocks;
  for (const auto& [node, member] : context.members.all()) {
    if (member.wall_ms != 0 && context.is_alive(node)) clocks.push_back(member.wall_ms);
  }
  std::ranges::sort(clocks);
  return clocks.empty() ? 0 : clocks[clocks.size() / 2];
}

/// The member that is down because its directory is unreadable or has a successor. Zero if another disk is known to be
/// bad, too.
NodeId member_with_bad_disk(const LeaderContext& context) {
  const std::set<NodeId> replaced = replaced_nodes(*context.map);
  std::vector<NodeId> bad;
  for (const NodeRecord& node : context.map->nodes) {
    const bool is_lost = replaced.contains(node.id) || context.members.of(node.id).asks_for_replacement(context.now);
    const bool is_away = node.state == NodeState::down;
    if (!is_away && context.members.of(node.id).is_damaged()) return {};
    if (is_away && node.is_durable && is_lost) bad.push_back(node.id);
  }
  return bad.size() == 1 ? bad.front() : NodeId{};
}

}  // namespace

void SuspectPartitions::resolve(const LeaderContext& context, MapChange& change) {
  std::map<PartitionId, std::vector<Holder>> suspects;
  for (const auto& [node, member] : context.members.all()) {
    if (!is_member(change.map().find(node))) continue;
    for (const PartitionReport& report : member.report.partitions) {
      const std::optional<SuspectCopy>& copy = report.suspect ? report.suspect : report.uncompared;
      if (copy && report.partition < change.map().partitions.size() &&
          change.map().partitions[report.partition].is_held_by(node))
        suspects[report.partition].push_back({node, report.epoch, *copy, !report.suspect});
    }
  }
  partitions_.clear();
  waiting_ = {.kind = CopyFault::Kind::suspect};
  confirmed_.clear();
  std::erase_if(alone_since_, [&suspects](const auto& item) { return !suspects.contains(item.first); });
  // An idle primary may not notice that the machine of a backup has restarted. In a new term it asks all backups.
  const auto has_become_overdue = [&context, before = std::exchange(resolved_at_, context.now)](const Holder& holder) {
    const Instant due = context.members.of(holder.node).suspect_since.value_or(context.now) +
                        2 * std::chrono::milliseconds(context.map->settings.lease_ms);
    return before < due && due <= context.now;
  };
  NodeId bad = suspects.empty() ? NodeId{} : member_with_bad_disk(context);
  if (!is_down(change.map(), bad)) bad = {};
  for (const auto& [partition, holders] : suspects) {
    const PartitionRecord& record = change.map().partitions[partition];
    const bool have_synced = std::ranges::all_of(holders, &Holder::has_synced);
    const bool has_trusted_primary =
        !is_down(change.map(), record.primary) && !std::ranges::contains(holders, record.primary, &Holder::node);
    if (have_synced && has_trusted_primary) {
      if (std::ranges::any_of(holders, has_become_overdue)) change.reopen_primary(partition);
      continue;
    }
    partitions_.insert(partitions_.end(), partition);
    if (std::ranges::count(holders, record.epoch, &Holder::epoch) != std::ssize(holders)) continue;
    if (have_synced && record.backups.empty()) {
      compare_with_old_copies(partition, holders.front(), bad, context, change);
    } else if (have_synced && holders.size() == 1 && record.holders() == 2 && record.is_held_by(bad)) {
      record.primary == bad ? change.fail_over(partition, holders.front().node, {})
                            : change.remove_backup(partition, bad);
    } else if (!have_synced || !arrange_comparison(partition, holders, context, change)) {
      resolve(partition, holders, context, change);
    }
  }
}

bool SuspectPartitions::arrange_comparison(PartitionId partition, const std::vector<Holder>& suspects,
                                           const LeaderContext& context, MapChange& change) const {
  const PartitionRecord record = change.map().partitions[partition];
  std::vector<NodeId> running = record.backups;
  std::erase_if(running, [&](NodeId backup) { return is_down(change.map(), backup); });
  if (is_down(change.map(), record.primary)) return running.size() > 1;  // the failover takes the newest copy
  if (running.empty()) return false;
  const PartitionReport& report = *context.members.of(record.primary).find(partition);
  if (contains(running, report.backup_ahead)) return true;
  const auto is_lost = [&](NodeId backup) { return contains(report.lost_backups, backup); };
  if (!report.stopped && !std::ranges::all_of(running, is_lost)) return true;
  if (!report.stopped && is_out_of_patience(suspects, context)) return false;
  for (const NodeId backup : running) {
    if (reports_no_copy(backup, partition, context)) change.remove_backup(partition, backup);
  }
  change.reopen_primary(partition);
  return true;
}

/// The holder that was removed last has kept its copy, and no write was acknowledged since. Any member may be that one.
void SuspectPartitions::compare_with_old_copies(PartitionId partition, const Holder& holder, NodeId bad_disk,
                                                const LeaderContext& context, MapChange& change) {
  if (!change.map().partitions[partition].learners.empty()) return change.reopen_primary(partition);
  const Revision since = alone_since_.try_emplace(partition, context.map->revision).first->second;
  NodeId absent;
  for (const auto& [node, member] : context.members.all()) {
    if (!has_joined(change.map(), node) || node == bad_disk) continue;
    if (is_down(change.map(), node)) {
      absent = node;
    } else if (is_down(*context.map, node) || !member.has_reported_since(since)) {
      return;
    }
  }
  if (absent && !is_out_of_patience({holder}, context)) return note_waiting(partition, holder.node, absent);
  const auto old = context.members.newest_old_copy(partition, change.map());
  if (old && old->at > holder.copy.at) {
    // An eligible copy has every acknowledged write, so the floor stays, and no member tells of a loss.
    if (const std::vector<NodeId> eligible = find_eligible_members(partition, context, change.map()); !eligible.empty())
      return change.accept_suspect(partition, eligible.front(), change.map().partitions[partition].floor);
    return accept_newest(partition, {{.node = old->node, .copy = {old->at, holder.copy.last_version}}}, context,
                         change);
  }
  if (absent) return accept_newest(partition, {holder}, context, change);
  confirmed_[holder.node].push_back({partition, holder.copy.at});
}

std::vector<RetainedCopy> SuspectPartitions::confirmed_copies(NodeId node) const {
  const auto found = confirmed_.find(node);
  return found != confirmed_.end() ? found->second : std::vector<RetainedCopy>{};
}

void SuspectPartitions::resolve(PartitionId partition, const std::vector<Holder>& suspects,
                                const LeaderContext& context, MapChange& change) {
  const PartitionRecord record = change.map().partitions[partition];
  const auto is_suspect = [&](NodeId node) { return std::ranges::contains(suspects, node, &Holder::node); };
  Instant since{Duration::min()};
  Revision revision = 0;
  for (const Holder& holder : suspects) {
    const TrackedMember& member = context.members.of(holder.node);
    since = std::max(since, member.suspect_since.value_or(context.now));
    revision = std::max(revision, member.suspect_since_revision);
  }
  std::vector<NodeId> trusted;
  NodeId absent;
  for (const NodeId node : everybody({record.primary, record.backups})) {
    if (is_suspect(node)) continue;
    const TrackedMember& member = context.members.of(node);
    if (is_down(*context.map, node) && is_down(change.map(), node)) {
      if (!forgets_.concerns(node) && !member.asks_for_replacement(context.now)) absent = node;
    } else if (is_down(*context.map, node) || is_down(change.map(), node) || member.returned_at ||
               member.reported_time <= since || member.reported_at < revision) {
      return;  // the last report may be from before the same power cut, or follow a map without this role
    } else if (!reports_no_copy(node, partition, context)) {
      trusted.push_back(node);
    }
  }
  // A copy with a hole cannot be copied, so alone it would keep the partition below its minimum for good.
  const auto has_hole = [&](const Holder& holder) { return context.members.of(holder.node).has_hole(partition); };
  const bool needs_absent = context.map->copies.wanted_minimum > 1 && std::ranges::all_of(suspects, has_hole);
  if (!trusted.empty() && is_suspect(record.primary)) {
    change.hand_over(partition, trusted.front(), {trusted.begin() + 1, trusted.end()});
  } else if (!trusted.empty()) {
    for (const Holder& holder : suspects)
      change.remove_backup(partition, holder.node);
  } else if (!absent || (!needs_absent && is_out_of_patience(suspects, context))) {
    accept_newest(partition, suspects, context, change);
  } else {
    note_waiting(partition, suspects.front().node, absent);
  }
}

void SuspectPartitions::note_waiting(PartitionId partition, NodeId holder, NodeId absent) {
  waiting_.node = holder;
  waiting_.peer = absent;
  waiting_.add_partition(partition);
}

/// The members count the time, so that a new leader does not begin the wait again.
bool SuspectPartitions::is_out_of_patience(const std::vector<Holder>& suspects, const LeaderContext& context) const {
  return std::ranges::any_of(suspects, [&](const Holder& holder) {
    if (holder.has_synced && context.map->copies.wanted_minimum == 1) return true;  // lowered to end an outage
    return std::cmp_greater_equal(context.members.of(holder.node).report.suspect_for_ms,
                                  patience_ / std::chrono::milliseconds(1));
  });
}

void SuspectPartitions::accept_newest(PartitionId partition, const std::vector<Holder>& suspects,
                                      const LeaderContext& context, MapChange& change) {
  using base::HybridClock;
  const PartitionRecord& record = change.map().partitions[partition];
  const Holder& newest = *std::ranges::max_element(
      suspects, {}, [&](const Holder& holder) { return std::pair(holder.copy.at, holder.node == record.primary); });
  // A clock that is ahead of the wall clock only counts, and a second has room for 65 million versions.
  const Version above_clock = std::max(record.floor, newest.copy.last_version) + HybridClock::version_at(1000);
  const Version above_wall = floor_above({}, median_wall_ms(context));
  change.accept_suspect(partition, newest.node,
                        std::min(std::max({record.floor, above_clock, above_wall}), HybridClock::kLimit - 1));
}

}  // namespace dht::cluster
