#include "membership/recovery/old_files.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>

#include "map/copy_rules.h"
#include "map/node_roles.h"
#include "map/space_levels.h"

namespace dht::cluster {
namespace {

constexpr std::uint64_t kWeekMs = std::chrono::weeks(1) / std::chrono::milliseconds(1);

bool has_sound_copies(std::size_t count, const ClusterMap& map, const MembershipView& view) {
  std::set<NodeId> unsound;
  for (const CopyFault& fault : view.copy_faults)
    unsound.insert(fault.node);
  for (const MemberView& member : view.members) {
    if (!member.alive) unsound.insert(member.node);
  }
  const auto is_sound = [&](NodeId node) { return is_active(map, node) && !unsound.contains(node); };
  return std::ranges::all_of(map.partitions,
                             [&](const PartitionRecord& record) { return count_holders(record, is_sound) >= count; });
}

/// The wall clock may have been set back.
std::uint64_t replacement_age_ms(const ReplacementStatus& status, std::uint64_t wall_ms) {
  if (status.last_wall_ms == 0) return kWeekMs;
  return std::max(wall_ms, status.last_wall_ms) - std::min(wall_ms, status.last_wall_ms);
}

}  // namespace

DataOrigin origin_of(const ClusterMap& map) {
  DataOrigin origin{.table = map.table()};
  for (const PartitionRecord& record : map.partitions)
    origin.floors += record.floor;
  return origin;
}

std::string why_files_must_stay(const DataOrigin& origin, const ClusterMap& map, const MembershipView& view) {
  if (!origin.table) return "their cluster is not known";
  if (origin.table != map.table()) return "they belong to another cluster";
  if (origin != origin_of(map) || std::ranges::contains(view.warnings, Warning::Kind::forked_member, &Warning::kind))
    return "the cluster may have lost entries that they have";
  const auto is_damage = [](const CopyFault& fault) { return fault.kind == CopyFault::Kind::damaged; };
  if (!std::ranges::all_of(view.copy_faults, is_damage)) return "other copies differ, or may have lost writes";
  if (!has_sound_copies(map.copies.wanted_minimum, map, view)) return "a partition lacks the minimum of sound copies";
  return {};
}

bool are_all_copies_back(const ClusterMap& map, const MembershipView& view) {
  return map.nodes.size() > 1 && view.copy_faults.empty() &&
         has_sound_copies(std::min<std::size_t>(map.replicas(), map.nodes.size()), map, view);
}

bool lacks_room(NodeId self, const Storage& storage, const ClusterMap& map, const MembershipView& view) {
  const std::optional<DiskUsage> usage = storage.disk_usage();
  if (storage.is_full() || (usage && room_bytes(space_on_disk(*usage), CopyPurpose::repair) == 0)) return true;
  const auto needs_own_copy = [&](const PartitionRecord& record) {
    return record.holders() + record.learners.size() < map.replicas() && !record.is_held_by(self);
  };
  return std::ranges::contains(view.warnings, Warning::Kind::no_room_for_copies, &Warning::kind) &&
         std::ranges::any_of(map.partitions, needs_own_copy);
}

bool was_replaced_recently(const ReplacementStatus& status, std::uint64_t wall_ms) {
  return replacement_age_ms(status, wall_ms) < kWeekMs;
}

std::optional<Warning> warn_of_replacement(NodeId self, const ReplacementStatus& status, std::uint64_t wall_ms) {
  if (!was_replaced_recently(status, wall_ms) && status.old_bytes == 0) return std::nullopt;
  return Warning{.kind = Warning::Kind::directory_replaced,
                 .node = self,
                 .missing_bytes = status.old_bytes,
                 .duration_ms = replacement_age_ms(status, wall_ms)};
}

}  // namespace dht::cluster
