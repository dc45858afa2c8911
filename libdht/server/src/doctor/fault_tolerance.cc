#include "doctor/fault_tolerance.h"

#include <algorithm>
#include <array>
#include <map>
#include <set>

#include <fmt/format.h>

namespace dhtd::doctor {
namespace {

/// For each living node of a group, the name of its zone.
using LivingZones = std::multiset<std::string_view>;

std::size_t spare_members(const LivingZones& living, std::size_t needed) {
  return living.size() - std::min(living.size(), needed);
}

/// In the worst case the largest zones fail.
std::size_t spare_zones(LivingZones living, std::size_t needed) {
  for (std::size_t lost = 0; !living.empty(); ++lost) {
    living.erase(std::ranges::max(living, {}, [&](std::string_view zone) { return living.count(zone); }));
    if (living.size() < needed) return lost;
  }
  return 0;
}

std::string describe_tolerance(const FaultTolerance& left, bool has_zones) {
  const auto counted = [](std::size_t count, const char* noun) {
    return fmt::format("{} more {}{}", count, noun, count == 1 ? "" : "s");
  };
  if (left.members == 0) {
    return fmt::format("One more failure can {}.{} Start any missing member or add one, and wait for the copies.",
                       left.by_voters == 0 ? "stop all requests, because the voters would have no majority"
                                           : "stop the requests for some keys, because they would have too few copies",
                       left.by_copies == 0 ? " Some entries have no second copy on a running member." : "");
  }
  if (has_zones && left.zones == 0)
    return "The failure of one zone can stop requests, because it has too many voters or copies. Spread the members "
           "over at least three zones (--zone).";
  return fmt::format("The cluster survives the failure of {}{}.", counted(left.members, "member"),
                     has_zones ? ", or of " + counted(left.zones, "zone") : "");
}

}  // namespace

std::optional<FaultTolerance> fault_tolerance(const dht::NodeStatus& status) {
  if (!status.map || !status.holds_lease || status.members.empty()) return std::nullopt;
  const dht::ClusterMap& map = *status.map;
  std::map<dht::NodeId, std::string_view> zone_of_living;
  bool has_zones = false;
  for (const dht::MemberStatus& member : status.members) {
    if (member.lease && member.state != dht::NodeState::down) zone_of_living[member.id] = member.zone;
    has_zones = has_zones || member.zone != status.members.front().zone;
  }
  const auto living = [&](const auto& nodes) {
    LivingZones zones;
    for (const dht::NodeId node : nodes) {
      if (const auto found = zone_of_living.find(node); found != zone_of_living.end()) zones.insert(found->second);
    }
    return zones;
  };
  const std::size_t majority = map.voters.size() / 2 + 1;
  FaultTolerance left{.by_voters = spare_members(living(map.voters), majority),
                      .by_copies = status.members.size() - 1,
                      .zones = spare_zones(living(map.voters), majority)};
  for (const dht::PartitionRecord& partition : map.partitions) {
    LivingZones holders = living(partition.backups);
    holders.merge(living(std::array{partition.primary}));
    left.by_copies = std::min(left.by_copies, spare_members(holders, 1));
    if (left.zones > 0) left.zones = std::min(left.zones, spare_zones(std::move(holders), map.copies.minimum));
  }
  left.by_minimum = left.by_copies - std::min<std::size_t>(left.by_copies, map.copies.minimum - 1);
  left.members = std::min(left.by_voters, left.by_minimum);
  // Whoever starts a single node with the defaults has asked for no second copy.
  const bool wants_tolerance = map.nodes.size() == 1 ? asks_for_tolerance(map) : map.replicas() > 1;
  left.is_exhausted = wants_tolerance && (left.members == 0 || (has_zones && left.zones == 0));
  left.message = wants_tolerance ? describe_tolerance(left, has_zones)
                                 : "The cluster survives no failure, because each entry has one copy.";
  if (status.unserved > 0) left.message.insert(0, "Some keys are not served already. ");
  return left;
}

}  // namespace dhtd::doctor
