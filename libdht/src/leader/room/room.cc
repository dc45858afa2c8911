#include "leader/room/room.h"

#include <algorithm>
#include <optional>

#include <fmt/format.h>

#include <dht/units.h>

namespace dht::cluster {
namespace {

/// The leader stays this part of a level below it, so that small errors of the estimate end no copy.
constexpr std::uint64_t kPlanningMargin = 128;
constexpr double kBestCompression = 1.0 / 64;
/// More than any real room, and far from an overflow.
constexpr double kMostRoomBytes = 1e18;

struct MemberLoad {
  const TrackedMember* member = nullptr;
  std::uint64_t held = 0;
  std::optional<std::uint64_t> usual_bytes{};  ///< of one of its copies
  std::uint64_t held_bytes = 0;
  std::uint64_t learned_bytes = 0;
};

std::optional<std::uint64_t> usual_size(const NodeReport& report) {
  std::uint64_t bytes = report.copies.held_bytes;
  const std::uint64_t count = saturating_sub(report.copies.held, report.copies.largest.size());
  for (const PartitionSize& large : report.copies.largest)
    bytes = saturating_sub(bytes, large.bytes);
  return count == 0 ? std::nullopt : std::optional((bytes + count - 1) / count);
}

std::vector<std::uint64_t> usual_sizes(const ClusterMap& map, std::vector<MemberLoad>& loads) {
  std::uint64_t sum = 0;
  std::uint64_t count = 0;
  for (MemberLoad& load : loads) {
    if (load.member->reported_at) load.usual_bytes = usual_size(load.member->report);
    sum += load.usual_bytes.value_or(0) * load.held;
    count += load.usual_bytes ? load.held : 0;
  }
  const std::uint64_t average = count == 0 ? 0 : sum / count;
  std::vector<std::uint64_t> sizes;
  sizes.reserve(map.partitions.size());
  for (const PartitionRecord& record : map.partitions)
    sizes.push_back(loads[map.index_of(record.primary)].usual_bytes.value_or(average));
  return sizes;
}

/// The bytes on disk for one byte of entries. The lowest figure of a well-filled member has the least garbage in it.
double compression_of(const std::vector<MemberLoad>& loads) {
  std::uint64_t most_bytes = 1;
  for (const MemberLoad& load : loads)
    most_bytes = std::max(most_bytes, load.held_bytes);
  double ratio = 1;
  for (const MemberLoad& load : loads) {
    const NodeReport& report = load.member->report;
    if (!report.usage.space || !report.usage.space->is_on_disk || report.copies.held_bytes <= most_bytes / 4) continue;
    const auto stored =
        static_cast<double>(report.copies.held_bytes) + static_cast<double>(report.copies.incoming_bytes);
    ratio = std::min(ratio, static_cast<double>(report.usage.space->used_bytes) / stored);
  }
  return std::max(ratio, kBestCompression);
}

/// What the map gives to the member, but the member's last report does not include yet.
std::uint64_t awaited_bytes(const MemberLoad& load) {
  const NodeReport& report = load.member->report;
  if (!report.usage.space || load.held == 0) return saturating_sub(load.learned_bytes, report.copies.incoming_bytes);
  const std::uint64_t promoted_bytes = saturating_sub(load.held, report.copies.held) * (load.held_bytes / load.held);
  return saturating_sub(load.learned_bytes + promoted_bytes, report.copies.incoming_bytes);
}

/// `cost` is the space that one byte of entries takes on this member.
std::uint64_t estimate_room(const MemberLoad& load, const Space& space, CopyPurpose purpose, double cost) {
  const TrackedMember& member = *load.member;
  const std::uint64_t level = level_bytes(space, purpose);
  if (level == 0) return member.room_doubt.exists() ? 0 : kUnlimitedRoom;
  if (member.report.is_full && purpose == CopyPurpose::rebalance) return 0;
  const std::uint64_t margin = level / kPlanningMargin;
  const double bytes = static_cast<double>(saturating_sub(room_bytes(space, purpose), margin)) / cost;
  const auto room = static_cast<std::uint64_t>(std::min(bytes, kMostRoomBytes));
  const bool is_doubted = purpose != CopyPurpose::rescue || member.room_doubt.concerns_rescue();
  return saturating_sub(is_doubted ? member.room_doubt.discount(room) : room, awaited_bytes(load));
}

bool is_limited(const TrackedMember& member, const Space& space) {
  return space.rebalance_level_bytes != 0 || member.room_doubt.exists();
}

}  // namespace

bool has_limits(const ClusterMap& map, const MemberTracker& members) {
  return std::ranges::any_of(map.nodes, [&](const NodeRecord& node) {
    const TrackedMember& member = members.of(node.id);
    return is_limited(member, member.report.usage.space.value_or(Space{}));
  });
}

std::vector<NodeId> answering_members(const ClusterMap& map, const LeaderContext& context) {
  std::vector<NodeId> nodes;
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::active && context.is_alive(node.id)) nodes.push_back(node.id);
  }
  return nodes;
}

std::vector<NodeId> staying_members(const ClusterMap& map, const LeaderContext& context) {
  std::vector<NodeId> nodes = answering_members(map, context);
  std::erase_if(nodes, [&](NodeId node) { return context.members.of(node).is_draining; });
  return nodes;
}

bool refuses_puts(const NodeReport& report) {
  const Space space = report.usage.space.value_or(Space{});
  return report.is_full || (space.rebalance_level_bytes != 0 && space.free_bytes() == 0);
}

LargePartitions large_partitions(const ClusterMap& map, const MemberTracker& members) {
  LargePartitions sizes;
  for (const NodeRecord& node : map.nodes) {
    if (!is_member(&node)) continue;  // its report is outdated
    for (const PartitionSize& large : members.of(node.id).report.copies.largest) {
      if (large.partition < map.partitions.size()) sizes[large.partition] = large.bytes;
    }
  }
  return sizes;
}

RoomSurvey::RoomSurvey(const ClusterMap& map, const MemberTracker& members) {
  std::vector<MemberLoad> loads;
  for (const NodeRecord& node : map.nodes)
    loads.push_back({.member = &members.of(node.id)});
  const auto load_of = [&](NodeId node) -> MemberLoad& { return loads[map.index_of(node)]; };
  for (const PartitionRecord& record : map.partitions) {
    ++load_of(record.primary).held;
    for (const NodeId backup : record.backups)
      ++load_of(backup).held;
  }
  sizes_ = usual_sizes(map, loads);
  for (const auto& [p, bytes] : large_partitions(map, members))
    sizes_[p] = bytes;
  for (PartitionId p = 0; p < sizes_.size(); ++p) {
    const PartitionRecord& record = map.partitions[p];
    load_of(record.primary).held_bytes += sizes_[p];
    for (const NodeId backup : record.backups)
      load_of(backup).held_bytes += sizes_[p];
    for (const LearnerRecord& learner : record.learners) {
      if (!members.of(learner.node).old_copy(p)) load_of(learner.node).learned_bytes += sizes_[p];
    }
  }
  const double compression = compression_of(loads);
  for (const NodeRecord& node : map.nodes) {
    const MemberLoad& load = load_of(node.id);
    in_flight_bytes_ += std::min(load.learned_bytes, awaited_bytes(load));
    const Space space = load.member->report.usage.space.value_or(Space{});
    if (!is_limited(*load.member, space)) continue;
    // A storage that does not tell the size of its disk counts entries, and not files.
    const double cost = space.is_on_disk && space.total_bytes != 0 ? compression : 1;
    Room& room = rooms_[node.id];
    for (const CopyPurpose purpose : kCopyPurposes)
      room.bytes.at(static_cast<std::size_t>(purpose)) = estimate_room(load, space, purpose, cost);
    room.may_catch_up =
        !load.member->room_doubt.exists() || room.bytes.back() > space.rescue_level_bytes / kPlanningMargin;
  }
}

std::uint64_t RoomSurvey::room(NodeId node, CopyPurpose purpose) const {
  const auto found = rooms_.find(node);
  return found == rooms_.end() ? kUnlimitedRoom : found->second.bytes.at(static_cast<std::size_t>(purpose));
}

bool RoomSurvey::may_catch_up(NodeId node) const {
  const auto found = rooms_.find(node);
  return found == rooms_.end() || found->second.may_catch_up;
}

void RoomSurvey::reserve(NodeId node, std::uint64_t bytes) {
  // Members without a limit count, too, so that copies spread among them.
  Room& room = rooms_.try_emplace(node, Room{{kUnlimitedRoom, kUnlimitedRoom, kUnlimitedRoom}}).first->second;
  for (std::uint64_t& left : room.bytes)
    left = saturating_sub(left, bytes);
}

SizedPartition RoomSurvey::sized(PartitionId partition, const ClusterMap& map) const {
  const PartitionRecord& record = map.partitions[partition];
  SizedPartition result{record.backups, size(partition)};
  result.holders.push_back(record.primary);
  for (const LearnerRecord& learner : record.learners)
    result.holders.push_back(learner.node);
  return result;
}

std::vector<MemberRoom> RoomSurvey::rooms_of(const std::vector<NodeId>& nodes) const {
  std::vector<MemberRoom> rooms;
  rooms.reserve(nodes.size());
  for (const NodeId node : nodes)
    rooms.push_back({node, room(node, CopyPurpose::rebalance)});
  return rooms;
}

std::string RoomSurvey::why_too_small(const std::vector<NodeId>& nodes, std::size_t copies,
                                      const ClusterMap& map) const {
  constexpr std::size_t kMostNamed = 5;
  std::vector<SizedPartition> partitions;
  partitions.reserve(sizes_.size());
  for (PartitionId p = 0; p < sizes_.size(); ++p)
    partitions.push_back(sized(p, map));
  std::vector<MemberRoom> rooms = rooms_of(nodes);
  const RoomEstimate estimate = missing_room(partitions, rooms, copies);
  if (estimate.missing_bytes == 0) return {};
  std::string text = fmt::format("The new copies take about {}, and {} of them find no room",
                                 format_byte_size(estimate.needed_bytes), format_byte_size(estimate.missing_bytes));
  std::ranges::stable_sort(rooms, {}, &MemberRoom::bytes);
  for (std::size_t i = 0; i < std::min(rooms.size(), kMostNamed) && rooms[i].bytes != kUnlimitedRoom; ++i) {
    text += fmt::format("{} {} can take {}", i == 0 ? ":" : ",", map.find(rooms[i].id)->name,
                        format_byte_size(rooms[i].bytes));
  }
  return text + ". Add members, give them more memory or disk space, or delete entries";
}

}  // namespace dht::cluster
