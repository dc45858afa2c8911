#include "leader/health/disk_relief.h"

#include <algorithm>
#include <chrono>
#include <set>
#include <string_view>
#include <utility>

#include "leader/room/room.h"
#include "map/node_roles.h"

namespace dht::cluster {

namespace {

constexpr std::uint64_t kSlowDiskFactor = 10;
constexpr std::uint64_t kWarnedSyncMs = 20;
constexpr std::uint64_t kRelievedSyncMs = 100;
constexpr Duration kUntilWarning = std::chrono::seconds(10);
constexpr Duration kUntilRelief = std::chrono::seconds(30);
constexpr Duration kUntilDiskIsForgiven = std::chrono::hours(24);

/// How long a disk must be fast: a minute, and four times as long after each relapse, up to 17 hours.
Duration probation(std::uint32_t reliefs) {
  return std::chrono::minutes(1U << (2 * (std::clamp(reliefs, 1U, 6U) - 1)));
}

bool sends_or_gets_copies(NodeId node, const ClusterMap& map) {
  return std::ranges::any_of(map.partitions, [node](const PartitionRecord& record) {
    return record.has_learner(node) || (record.primary == node && !record.learners.empty());
  });
}

/// The members that would hold the copies of `slow`. Empty if that would cost a copy or a zone.
std::vector<NodeId> substitutes_for(NodeId slow, const std::set<NodeId>& all_slow, const ClusterMap& map,
                                    const LeaderContext& at) {
  std::vector<NodeId> others = staying_members(map, at);
  std::erase_if(others, [&](NodeId node) { return all_slow.contains(node) || !map.is_durable(node); });
  std::set<std::string_view> zones;
  for (const NodeId node : others)
    zones.insert(map.find(node)->zone_name());
  const bool keeps_zones = zones.size() >= map.replicas() || zones.contains(map.find(slow)->zone_name());
  return keeps_zones && others.size() >= map.replicas() ? others : std::vector<NodeId>{};
}

}  // namespace

DiskRelief::DiskRelief(const std::vector<Warning>& told, Instant now) {
  for (const Warning& warning : told) {
    if (warning.relief == Warning::Relief::none) continue;
    disks_[warning.node] = {.warning = warning,
                            .last_slow = now,
                            .is_relieved = true,
                            .has_had_turn = warning.relief == Warning::Relief::copies};
  }
}

void DiskRelief::measure(const LeaderContext& at) {
  std::vector<std::pair<std::uint64_t, NodeId>> waits_ms;
  for (const auto& [node, member] : at.members.all()) {
    if (!at.map->is_durable(node) || !at.is_alive(node) || !member.reported_at) continue;
    // Until a member has a usual wait, its longest one counts. That may clear another member, but shows no slow disk.
    waits_ms.emplace_back(member.report.sync_usual_ms != 0 ? member.report.sync_usual_ms : member.report.sync_recent_ms,
                          node);
  }
  std::ranges::sort(waits_ms);
  std::set<NodeId> noticed;
  for (std::size_t i = 1; i < waits_ms.size(); ++i) {
    const auto [wait_ms, node] = waits_ms[i];
    // Half of the other disks are enough for a warning. A relief needs more than half.
    const std::uint64_t lower_median_ms = waits_ms[(waits_ms.size() - 2) / 2].first;
    const std::uint64_t upper_median_ms = waits_ms[(waits_ms.size() - 1) / 2].first;
    if (at.members.of(node).report.sync_usual_ms <= kWarnedSyncMs || wait_ms < kSlowDiskFactor * lower_median_ms)
      continue;
    noticed.insert(node);
    Disk& disk = disks_.try_emplace(node, Disk{{Warning::Kind::slow_disk, node}, at.now}).first->second;
    disk.warning.duration_ms = wait_ms;
    disk.warning.others_ms = lower_median_ms;
    disk.noticed_since = disk.noticed_since.value_or(at.now);
    const bool is_slow = wait_ms > kRelievedSyncMs && wait_ms >= kSlowDiskFactor * upper_median_ms;
    if (is_slow) disk.last_slow = at.now;
    disk.slow_since = disk.slow_since.value_or(at.now);
    if (!is_slow || sends_or_gets_copies(node, *at.map)) disk.slow_since.reset();
  }
  for (auto& [node, disk] : disks_) {
    if (noticed.contains(node)) continue;
    disk.noticed_since = disk.slow_since = std::nullopt;
    disk.warning.duration_ms = 0;
  }
}

bool DiskRelief::update(const LeaderContext& at) {
  measure(at);
  std::erase_if(disks_, [&at](const auto& item) {
    return at.map->find(item.first) == nullptr ||
           (!item.second.noticed_since && at.now - item.second.last_slow > kUntilDiskIsForgiven);
  });
  bool has_changed = false;
  for (auto& [node, disk] : disks_) {
    const bool is_due = disk.is_relieved ? at.now - disk.last_slow < probation(disk.warning.count)
                                         : at.now - disk.slow_since.value_or(at.now) >= kUntilRelief;
    if (std::exchange(disk.is_relieved, is_due) == is_due) continue;
    if (is_due) ++disk.warning.count;
    disk.lacks_room = disk.has_had_turn = false;
    has_changed = true;
  }
  return has_changed;
}

void DiskRelief::apply(const LeaderContext& at, const ClusterMap& next, bool lacks_room) {
  std::set<NodeId> relieved;
  std::set<NodeId> slow;
  bool is_turn_over = true;
  for (const auto& [node, disk] : disks_) {
    if (disk.is_relieved) relieved.insert(node);
    if (disk.is_relieved || disk.slow_since) slow.insert(node);
    if (disk.has_had_turn && holds_any_partition(next, node)) is_turn_over = false;
  }
  for (auto& [node, disk] : disks_) {
    if (next.find(node) == nullptr) continue;
    Warning::Relief& relief = at.members.find(node)->relief;
    relief = disk.is_relieved ? Warning::Relief::primaries : Warning::Relief::none;
    disk.lacks_room = disk.lacks_room || lacks_room;
    if (!disk.is_relieved || disk.lacks_room) continue;
    // A disk that has only just become slow must not bring moved copies back.
    const std::vector<NodeId> others = substitutes_for(node, disk.has_had_turn ? relieved : slow, next, at);
    if (others.empty()) continue;
    if (!disk.has_had_turn && std::exchange(is_turn_over, false)) {
      disk.lacks_room = !RoomSurvey(next, at.members).why_too_small(others, next.replicas(), next).empty();
      disk.has_had_turn = !disk.lacks_room;
    }
    if (disk.has_had_turn) relief = Warning::Relief::copies;
  }
}

std::vector<Warning> DiskRelief::warnings(const LeaderContext& at) const {
  constexpr std::size_t kMostDiskWarnings = 8;
  std::vector<Warning> warnings;
  for (const auto& [node, disk] : disks_) {
    const bool is_named = disk.is_relieved || at.now - disk.noticed_since.value_or(at.now) >= kUntilWarning;
    if (is_named && warnings.size() < kMostDiskWarnings)
      warnings.emplace_back(disk.warning).relief = at.members.of(node).relief;
  }
  return warnings;
}

}  // namespace dht::cluster
