#include "sickness.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

namespace dht::testing::simulation {
namespace {

/// How many of `nodes` are up, and stay so after the cluster has given up one suspect.
std::size_t count_usable(const ClusterMap& map, const std::vector<NodeId>& nodes, const Sickness& sickness) {
  const auto is_up = [&](NodeId id) {
    const NodeRecord* const node = map.find(id);
    return node != nullptr && node->state != NodeState::down && !sickness.dead.contains(id);
  };
  const bool is_one_to_go = std::ranges::all_of(sickness.suspects, is_up) &&
                            std::ranges::any_of(nodes, [&](NodeId id) { return sickness.suspects.contains(id); });
  return static_cast<std::size_t>(std::ranges::count_if(nodes, is_up)) - (is_one_to_go ? 1 : 0);
}

}  // namespace

std::size_t usable_copies(const ClusterMap& map, const PartitionRecord& record, const Sickness& sickness) {
  std::vector<NodeId> holders = record.backups;
  holders.push_back(record.primary);
  return count_usable(map, holders, sickness);
}

std::optional<std::string> missing_copy(const ClusterMap& map, const Sickness& sickness) {
  std::vector<NodeId> members;
  for (const NodeRecord& node : map.nodes)
    members.push_back(node.id);
  const std::size_t wanted = std::min<std::size_t>(map.replicas(), count_usable(map, members, sickness));
  for (PartitionId partition = 0; partition < map.partitions.size() && wanted > 1; ++partition) {
    const std::size_t copies = usable_copies(map, map.partitions[partition], sickness);
    if (copies < wanted)
      return fmt::format("partition {} has {} of {} usable copies in map {}", partition, copies, wanted, map.revision);
  }
  return std::nullopt;
}

bool survives_crash(const ClusterMap& map, Sickness sickness, NodeId victim) {
  sickness.dead.insert(victim);
  for (const PartitionRecord& record : map.partitions) {
    if (usable_copies(map, record, sickness) == 0) return false;
  }
  return map.next_voters.empty() && 2 * count_usable(map, map.voters, sickness) > map.voters.size();
}

bool has_only_idle_links(const ClusterMap& map, const Sickness& sickness) {
  return !sickness.peers.empty() && std::ranges::none_of(map.partitions, [&](const PartitionRecord& record) {
    return record.primary == sickness.hub || sickness.peers.contains(record.primary);
  });
}

bool is_true(const Symptom& symptom, const Sickness& sickness) {
  const bool is_damaged = sickness.has_damaged_link(symptom.node, symptom.peer);
  switch (symptom.kind) {
    case Symptom::Kind::slow_disk:
      return sickness.slow_disks.contains(symptom.node);
    case Symptom::Kind::broken_link:
      return is_damaged || sickness.dead.contains(symptom.peer);
    case Symptom::Kind::small_frames_only:
      return is_damaged && sickness.passes_small_frames;
    case Symptom::Kind::stalled_copies:
      return !sickness.suspects.empty() || !sickness.slow_disks.empty();
    case Symptom::Kind::excluded:
      break;
  }
  // Until more links are reported, the leader may blame the healthy end. The time limits cover the cost of that.
  return symptom.peer ? is_damaged
                      : sickness.suspects.contains(symptom.node) && sickness.slow_disks.contains(symptom.node);
}

std::optional<std::string> demotion(const ClusterMap& before, const ClusterMap& map) {
  for (const NodeRecord& node : map.nodes) {
    if (node.state == NodeState::down) return fmt::format("map {} marks {} down", map.revision, node.name);
  }
  for (PartitionId partition = 0; partition < map.partitions.size(); ++partition) {
    if (map.partitions[partition].backups.size() < before.partitions[partition].backups.size())
      return fmt::format("map {} removes a copy of partition {}", map.revision, partition);
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
