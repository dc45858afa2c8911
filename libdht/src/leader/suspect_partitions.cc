#include "leader/suspect_partitions.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "base/model/hybrid_clock.h"
#include "leader/move_inputs.h"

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

}  // namespace

void SuspectPartitions::resolve(const LeaderContext& context, MapChange& change) {
  std::map<PartitionId, std::vector<Holder>> suspects;
  for (const auto& [node, member] : context.members.all()) {
    if (!is_member(change.map().find(node))) continue;
    for (const PartitionReport& report : member.report.partitions) {
      if (report.suspect && report.partition < change.map().partitions.size() &&
          change.map().partitions[report.partition].is_held_by(node))
        suspects[report.partition].push_back({node, report.epoch, *report.suspect});
    }
  }
  partitions_.clear();
  waiting_ = {.kind = CopyFault::Kind::suspect};
  for (const auto& [partition, holders] : suspects) {
    partitions_.insert(partitions_.end(), partition);
    const Epoch epoch = change.map().partitions[partition].epoch;
    if (std::ranges::all_of(holders, [epoch](const Holder& holder) { return holder.epoch == epoch; }))
      resolve(partition, holders, context, change);
  }
}

void SuspectPartitions::resolve(PartitionId partition, const std::vector<Holder>& suspects,
                                const LeaderContext& context, MapChange& change) {
  const PartitionRecord record = change.map().partitions[partition];
  const auto is_suspect = [&](NodeId node) { return std::ranges::count(suspects, node, &Holder::node) != 0; };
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
      absent = node;
    } else if (is_down(*context.map, node) || is_down(change.map(), node) || member.returned_at ||
               member.reported_time <= since || member.reported_at < revision) {
      return;  // the last report may be from before the same power cut, or follow a map without this role
    } else if (!reports_no_copy(node, partition, context)) {
      trusted.push_back(node);
    }
  }
  if (!trusted.empty() && is_suspect(record.primary)) {
    change.hand_over(partition, trusted.front(), {trusted.begin() + 1, trusted.end()});
  } else if (!trusted.empty()) {
    for (const Holder& holder : suspects)
      change.remove_backup(partition, holder.node);
  } else if (!absent || is_out_of_patience(suspects, context)) {
    accept_newest(partition, suspects, context, change);
  } else {
    waiting_.node = suspects.front().node;
    waiting_.peer = absent;
    waiting_.add_partition(partition);
  }
}

/// The members count the time, so that a new leader does not begin the wait again.
bool SuspectPartitions::is_out_of_patience(const std::vector<Holder>& suspects, const LeaderContext& context) const {
  return std::ranges::any_of(suspects, [&](const Holder& holder) {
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
