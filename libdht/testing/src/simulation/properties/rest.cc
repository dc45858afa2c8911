#include "rest.h"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

const NodeStatus* find(std::span<const NodeStatus> members, NodeId id) {
  const auto found =
      std::find_if(members.begin(), members.end(), [&](const NodeStatus& member) { return member.id == id; });
  return found == members.end() ? nullptr : &*found;
}

bool serves(const NodeStatus& member, PartitionId partition) {
  return std::find(member.serving.begin(), member.serving.end(), partition) != member.serving.end();
}

/// Why the members do not agree on one map, or why this map shows that the cluster is not at rest.
std::optional<std::string> disagreement(std::span<const NodeStatus> members) {
  const ClusterMap& map = *members.front().map;
  for (const NodeStatus& member : members) {
    if (*member.map != map) {
      return fmt::format("{} has revision {} of the map, and {} has {}", members.front().name, map.revision,
                         member.name, member.map->revision);
    }
    if (map.find(member.id) == nullptr) return fmt::format("{} is not in the map", member.name);
  }
  for (const NodeRecord& node : map.nodes) {
    if (node.state != NodeState::active) return fmt::format("{} is still {}", node.name, to_string(node.state));
    if (find(members, node.id) == nullptr) return fmt::format("{} is active and does not run", node.name);
  }
  if (!map.next_voters.empty()) return "the voters are changing";
  if (map.copies.minimum != map.copies.wanted_minimum || map.copies.raised_from != 0) return "the copies are changing";
  if (map.copies.is_automatic && map.nodes.size() < 3 && map.copies.minimum != 1)
    return "the automatic minimum of copies has not fallen";
  return std::nullopt;
}

std::map<std::string_view, std::size_t> zone_sizes(const ClusterMap& map) {
  std::map<std::string_view, std::size_t> sizes;
  for (const NodeRecord& node : map.nodes)
    ++sizes[node.zone_name()];
  return sizes;
}

}  // namespace

std::optional<std::string> unrest(std::span<const NodeStatus> members) {
  if (members.empty()) return "no member runs";
  if (auto reason = disagreement(members)) return reason;
  const ClusterMap& map = *members.front().map;
  for (const NodeStatus& member : members) {
    if (!member.symptoms.empty())
      return fmt::format("{} still reports \"{}\"", member.name, describe(member.symptoms.front(), map));
  }
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    const PartitionRecord& record = map.partitions[partition];
    if (!record.learners.empty()) return fmt::format("partition {} is on the move", partition);
    const std::size_t copies = std::min<std::size_t>(map.replicas(), members.size());
    if (record.backups.size() + 1 != copies)
      return fmt::format("partition {} has {} copies, not {}", partition, record.backups.size() + 1, copies);
    const NodeStatus& primary = *find(members, record.primary);
    if (!serves(primary, partition))
      return fmt::format("{} does not serve partition {}, which is its own", primary.name, partition);
  }
  return std::nullopt;
}

std::optional<std::string> unrest_or_damage(std::span<const NodeStatus> members) {
  for (const NodeStatus& member : members) {
    if (!member.map) return member.search.value_or(SearchView{}).summary + " The node has no cluster.";
    if (!member.copy_faults.empty()) return describe(member.copy_faults.front(), *member.map);
  }
  return unrest(members);
}

std::optional<std::string> lack_of_service(std::span<const NodeStatus> members) {
  std::size_t served = 0;
  for (const NodeStatus& member : members) {
    const auto active = std::ranges::count(member.members, NodeState::active, &MemberStatus::state);
    if (!member.ready || active != std::ssize(members) || member.unserved > 0)
      return fmt::format("{} is {}ready, and counts {} active members and {} unserved partitions", member.name,
                         member.ready ? "" : "not ", active, member.unserved);
    served += member.serving.size();
  }
  if (served == members.front().map->partitions.size()) return std::nullopt;
  return fmt::format("only {} partitions are served", served);
}

std::optional<std::string> unevenness(std::span<const NodeStatus> members) {
  const ClusterMap& map = *members.front().map;
  const std::size_t size = map.nodes.size();
  std::vector<std::size_t> primaries(size);
  std::vector<std::size_t> copies(size);
  for (const PartitionRecord& record : map.partitions) {
    ++primaries[map.index_of(record.primary)];
    ++copies[map.index_of(record.primary)];
    for (const NodeId backup : record.backups)
      ++copies[map.index_of(backup)];
  }
  const auto zones = zone_sizes(map);
  const auto is_large = [&](const auto& zone) { return zone.second * map.replicas() > size; };
  const bool can_be_even = zones.size() == 1 || size <= map.replicas() || std::ranges::none_of(zones, is_large);
  for (std::size_t a = 0; a < size; ++a) {
    for (std::size_t b = 0; b < size; ++b) {
      const std::string& one = map.nodes[a].name;
      const std::string& other = map.nodes[b].name;
      if (primaries[a] > primaries[b] + 1 && can_be_even)
        return fmt::format("{} is primary for {} partitions, and {} for {}", one, primaries[a], other, primaries[b]);
      if (copies[a] > copies[b] + 1 && (can_be_even || map.nodes[a].zone_name() == map.nodes[b].zone_name()))
        return fmt::format("{} has {} copies, and {} has {}", one, copies[a], other, copies[b]);
    }
  }
  return std::nullopt;
}

std::optional<std::string> zone_violation(const ClusterMap& map) {
  const std::size_t zones = zone_sizes(map).size();
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    const PartitionRecord& record = map.partitions[partition];
    std::set used{map.find(record.primary)->zone_name()};
    for (const NodeId backup : record.backups)
      used.insert(map.find(backup)->zone_name());
    if (used.size() < std::min(zones, record.backups.size() + 1))
      return fmt::format("the copies of partition {} are in only {} of {} zones", partition, used.size(), zones);
  }
  std::map<std::string_view, std::size_t> votes;
  for (const NodeId voter : map.voters) {
    const std::string_view zone = map.find(voter)->zone_name();
    if (2 * ++votes[zone] > map.voters.size() && zones >= 3)
      return fmt::format("{} has a majority of the voters", zone);
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
