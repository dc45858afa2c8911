#include "leader/room/room_outlook.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <string_view>
#include <utility>

#include "leader/room/room.h"

namespace dht::cluster {
namespace {

constexpr Duration kSurveyInterval = std::chrono::seconds(1);
constexpr std::uint32_t kPartitionsPerInterval = 2048;
constexpr std::size_t kMostListedWarnings = 8;

/// Members that may fail together, in ascending order of id, and their partitions.
struct FailureDomain {
  std::vector<NodeId> members{};
  std::vector<PartitionId> partitions{};
  std::uint64_t bytes = 0;

  void add_copy(PartitionId partition, std::uint64_t size) {
    if (partitions.empty() || partitions.back() != partition) partitions.push_back(partition);
    bytes += size;
  }
};

std::vector<Warning> warn_of_losses(const ClusterMap& map, const std::vector<NodeId>& staying,
                                    const RoomSurvey& survey) {
  std::vector<FailureDomain> members(map.nodes.size());
  std::map<std::string_view, FailureDomain> zones;
  std::vector<FailureDomain*> zone_of(map.nodes.size());
  for (const NodeId node : staying) {
    const std::size_t index = map.index_of(node);
    zone_of[index] = &zones[map.nodes[index].zone_name()];
    zone_of[index]->members.push_back(node);
    members[index].members.push_back(node);
  }
  for (PartitionId p = 0; p < map.partitions.size(); ++p) {
    const auto add_holder = [&](NodeId node) {
      const std::size_t index = map.index_of(node);
      if (zone_of[index] == nullptr) return;
      members[index].add_copy(p, survey.size(p));
      zone_of[index]->add_copy(p, survey.size(p));
    };
    add_holder(map.partitions[p].primary);
    std::ranges::for_each(map.partitions[p].backups, add_holder);
  }

  const std::vector<MemberRoom> rooms = survey.rooms_of(staying);
  const std::uint64_t least_room = std::ranges::min(rooms, {}, &MemberRoom::bytes).bytes;
  const auto try_loss = [&](const FailureDomain& lost, Warning& warning) {
    if (lost.bytes <= least_room || lost.members.size() == staying.size()) return;
    std::vector<MemberRoom> others = rooms;
    std::erase_if(others, [&](const MemberRoom& room) { return std::ranges::binary_search(lost.members, room.id); });
    std::vector<SizedPartition> partitions;
    partitions.reserve(lost.partitions.size());
    for (const PartitionId p : lost.partitions)
      partitions.push_back(survey.sized(p, map));
    const std::uint64_t missing = missing_room(partitions, std::move(others), map.replicas()).missing_bytes;
    if (missing != 0) ++warning.count;
    if (missing > warning.missing_bytes) warning = {warning.kind, lost.members.front(), warning.count, missing};
  };
  std::vector<Warning> warnings{{Warning::Kind::no_room_for_member_loss}, {Warning::Kind::no_room_for_zone_loss}};
  for (const FailureDomain& member : members)
    try_loss(member, warnings.front());
  for (const auto& [name, zone] : zones) {
    if (zone.members.size() > 1) try_loss(zone, warnings.back());
  }
  std::erase_if(warnings, [](const Warning& warning) { return warning.count == 0; });
  return warnings;
}

Warning warn_of_refusals(NodeId node, const CopyReport& copies, ExchangeState exchanges) {
  Warning warning{.kind = Warning::Kind::puts_refused, .node = node, .largest = copies.largest};
  if (copies.largest.empty()) return warning;
  if (copies.largest.front().bytes > copies.held_bytes / 3 * 2) {
    warning.outlook = Warning::Outlook::too_large;
  } else if (exchanges != ExchangeState::exhausted) {
    warning.outlook = exchanges == ExchangeState::off ? Warning::Outlook::turned_off : Warning::Outlook::exchanging;
  }
  warning.largest.resize(std::min(warning.largest.size(), Warning::kMostLargest));
  return warning;
}

}  // namespace

void RoomOutlook::update(const LeaderContext& context, ExchangeState exchanges) {
  const ClusterMap& map = *context.map;
  const std::vector<NodeId> staying = staying_members(map, context);
  least_room_bytes_.reset();
  for (const NodeId node : answering_members(map, context))
    note_report(context.members.of(node).report);
  if (context.now < next_survey_ || !context.members.have_reported(staying)) return;
  next_survey_ = context.now + kSurveyInterval * std::max(1U, map.settings.partitions / kPartitionsPerInterval);
  warnings_.clear();
  if (staying.size() > 1 && has_limits(map, context.members))
    warnings_ = warn_of_losses(map, staying, RoomSurvey(map, context.members));
  // The members learn sooner of those that are full (condition_list.h), but not of their large partitions.
  for (const NodeId node : staying) {
    const NodeReport& report = context.members.of(node).report;
    const bool is_news =
        !report.is_full || (!report.copies.largest.empty() && map.settings.when_full != WhenFull::evict);
    if (refuses_puts(report) && is_news && warnings_.size() < kMostListedWarnings)
      warnings_.push_back(warn_of_refusals(node, report.copies, exchanges));
  }
}

void RoomOutlook::note_report(const NodeReport& report) {
  const std::uint64_t room = room_bytes(report.usage.space.value_or(Space{}), CopyPurpose::rescue);
  if (room < least_room_bytes_.value_or(kUnlimitedRoom)) least_room_bytes_ = room;
}

}  // namespace dht::cluster
