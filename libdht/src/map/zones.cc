#include <algorithm>
#include <functional>
#include <map>
#include <numeric>

#include <fmt/format.h>

#include <dht/zones.h>

#include "map/node_roles.h"

namespace dht {

namespace {

/// With fewer zones, one zone has at least half of the voters.
constexpr std::size_t kZonesForMajority = 3;

std::vector<ZoneStatus> count_by_zone(const ClusterMap& map) {
  std::map<std::string_view, ZoneStatus> zones;
  std::vector<ZoneStatus*> zone_of;  // in the order of the map's nodes; null for a node that is down or joining
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::down) ++zones[node.zone_name()].down;
    zone_of.push_back(cluster::is_member(&node) ? &zones[node.zone_name()] : nullptr);
    if (zone_of.back() != nullptr) ++zone_of.back()->members;
  }

  std::size_t living_voters = 0;
  for (const NodeId voter : map.voters) {
    if (ZoneStatus* zone = zone_of[map.index_of(voter)]) {
      ++zone->voters;
      ++living_voters;
    }
  }

  std::vector<ZoneStatus*> copies;
  for (const PartitionRecord& partition : map.partitions) {
    copies = {zone_of[map.index_of(partition.primary)]};
    for (const NodeId backup : partition.backups)
      copies.push_back(zone_of[map.index_of(backup)]);
    std::erase(copies, nullptr);
    for (const std::size_t living = copies.size(); !copies.empty();) {
      ZoneStatus* const zone = copies.back();
      const std::size_t in_zone = std::erase(copies, zone);
      if (in_zone > 1) ++zone->several_copies;
      if (in_zone == living) ++zone->all_copies;
    }
  }

  std::vector<ZoneStatus> result;
  for (auto& [name, zone] : zones) {
    zone.name = name;
    zone.is_needed_for_majority = zone.members > 0 && 2 * (living_voters - zone.voters) <= map.voters.size();
    result.push_back(std::move(zone));
  }
  return result;
}

std::string advise_more_zones(std::size_t present, std::size_t wanted) {
  if (wanted == present + 1) return "Start members in one more zone (--zone).";
  return fmt::format("Start members in {} more zones (--zone).", wanted - present);
}

// In the next four functions `zones` are the zones with living members. An empty result means that all is well.

std::string advise_on_copies(const std::vector<ZoneStatus>& zones, std::size_t replicas) {
  if (replicas == 1) {
    return "Each entry has only one copy, so the loss of a zone loses entries. Run 'dht set-copies --replicas 2'.";
  }
  if (zones.size() == 1) {
    return fmt::format("All copies are in zone \"{}\", so its loss would lose all entries. {}", zones.front().name,
                       advise_more_zones(1, std::max(replicas, kZonesForMajority)));
  }
  if (const auto worst = std::ranges::max_element(zones, {}, &ZoneStatus::all_copies); worst->all_copies > 0) {
    return fmt::format("{} partitions have copies only in zone \"{}\". Wait until they are copied to another zone.",
                       worst->all_copies, worst->name);
  }
  if (zones.size() >= replicas) return {};
  return fmt::format("Some copies share a zone: there are only {} zones for {} copies. {}", zones.size(), replicas,
                     advise_more_zones(zones.size(), replicas));
}

std::string advise_on_voters(const std::vector<ZoneStatus>& zones, const ClusterMap& map) {
  const auto needed = std::ranges::find_if(zones, &ZoneStatus::is_needed_for_majority);
  if (needed == zones.end() || zones.size() == 1) return {};
  const auto down = std::ranges::find_if(map.voters, [&](NodeId voter) { return cluster::is_down(map, voter); });
  std::string cure = "Wait until the leader has chosen other voters.";
  if (down != map.voters.end()) {
    cure = fmt::format("Voter \"{}\" is down. Start it, or remove it (POST /dht/forget) if it is lost for good.",
                       map.find(*down)->name);
  }
  if (zones.size() < kZonesForMajority) cure = advise_more_zones(zones.size(), kZonesForMajority);
  return fmt::format("Without zone \"{}\" the voters would have no majority, and all requests would be refused. {}",
                     needed->name, cure);
}

/// Each partition's copies are spread over the zones, whatever their sizes. So the members of a large zone may get
/// small shares.
std::string advise_on_shares(const std::vector<ZoneStatus>& zones, const ClusterMap& map) {
  const auto [smallest, largest] = std::ranges::minmax_element(zones, {}, &ZoneStatus::members);
  const auto copies_per_member = [&](const ZoneStatus& zone) {
    const auto is_in_zone = [&](NodeId node) { return map.find(node)->zone_name() == zone.name; };
    std::ptrdiff_t copies = 0;
    for (const PartitionRecord& partition : map.partitions)
      copies += (is_in_zone(partition.primary) ? 1 : 0) + std::ranges::count_if(partition.backups, is_in_zone);
    return copies / zone.members;
  };
  const std::size_t members = cluster::count_members(map);
  const bool is_too_large = largest->members * map.replicas() > members && largest->members > smallest->members;
  if (!is_too_large || smallest->down > 0 || cluster::has_learners(map)) return {};
  const std::ptrdiff_t most = copies_per_member(*smallest);
  const std::ptrdiff_t least = copies_per_member(*largest);
  if (most <= least + least / 4 + 1) return {};
  return fmt::format(
      "A member in zone \"{0}\" holds {1} partitions, but a member in zone \"{2}\" only {3}. Add members to zone "
      "\"{0}\" to make the shares even.",
      smallest->name, most, largest->name, least);
}

/// After the loss of a large zone, a small zone may have to take a copy of every partition.
std::string advise_on_overload(std::vector<ZoneStatus> zones, const ClusterMap& map) {
  if (zones.size() < kZonesForMajority || map.replicas() == 1) return {};
  std::ranges::stable_sort(zones, std::greater{}, &ZoneStatus::members);
  // The worst case is the loss of one of the `replicas` largest zones.
  for (std::size_t lost = 0; lost < std::min<std::size_t>(map.replicas(), zones.size() - 1); ++lost) {
    std::vector<std::uint32_t> sizes;
    for (std::size_t i = 0; i < zones.size(); ++i) {
      if (i != lost) sizes.push_back(zones[i].members);
    }
    std::size_t members = std::reduce(sizes.begin(), sizes.end(), std::size_t{0});
    std::size_t copies = std::min<std::size_t>(map.replicas(), sizes.size());
    const std::size_t even_share = map.partitions.size() * map.replicas() / members;
    // A zone with more than 1/`copies` of the members holds exactly one copy: leave that zone out.
    for (auto size = sizes.begin(); copies > 1 && *size * copies > members; --copies)
      members -= *size++;
    const std::size_t share = map.partitions.size() * copies / members;
    if (share <= 2 * even_share + 1) continue;
    return fmt::format(
        "Without zone \"{0}\" a member in zone \"{1}\" would hold {2} partitions. The average would be {3}. "
        "Add members to zone \"{1}\".",
        zones[lost].name, zones.back().name, share, even_share);
  }
  return {};
}

/// Names a member that must be started because a partition has no living copy. Empty if there is none.
std::string advise_on_unserved(const ClusterMap& map) {
  const auto is_down = [&](NodeId node) { return cluster::is_down(map, node); };
  for (const PartitionRecord& partition : map.partitions) {
    if (!is_down(partition.primary) || !std::ranges::all_of(partition.backups, is_down)) continue;
    return fmt::format("Some partitions have no living copy. Start the members that are down, such as \"{}\".",
                       map.find(partition.primary)->name);
  }
  return {};
}

}  // namespace

ZoneReport report_zones(const ClusterMap& map) {
  ZoneReport report{.zones = count_by_zone(map)};
  std::vector<ZoneStatus> living = report.zones;
  std::erase_if(living, [](const ZoneStatus& zone) { return zone.members == 0; });
  if (living.empty()) return report;
  const std::string unserved = advise_on_unserved(map);
  report.survives_loss = unserved.empty() && std::ranges::none_of(living, [](const ZoneStatus& zone) {
                           return zone.all_copies > 0 || zone.is_needed_for_majority;
                         });
  report.advice = {unserved};
  const auto lost = std::ranges::find(report.zones, 0U, &ZoneStatus::members);
  if (lost != report.zones.end()) {
    report.advice.push_back(fmt::format(
        "Zone \"{}\" is down. Start its members, or remove them (POST /dht/forget) if they are lost for good.",
        lost->name));
  }
  // Do not advise to start more zones or members if the return of a zone is enough.
  if (lost == report.zones.end() || living.size() >= std::max<std::size_t>(map.replicas(), kZonesForMajority))
    report.advice.insert(report.advice.end(),
                         {advise_on_copies(living, map.replicas()), advise_on_voters(living, map)});
  if (lost == report.zones.end()) {
    const std::string uneven = advise_on_shares(living, map);
    report.advice.push_back(uneven.empty() ? advise_on_overload(living, map) : uneven);
  }
  std::erase(report.advice, "");
  return report;
}

}  // namespace dht
