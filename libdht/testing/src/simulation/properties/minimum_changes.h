// An automatic minimum of copies rises only when each partition has three holders, and falls only for a cause that the
// map shows. In the simulator either all members sync or none does, so a member without syncs is no such cause.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include <fmt/format.h>

#include <dht/cluster_map.h>

namespace dht::testing::simulation {

/// Says what is wrong with the step from `before` to `map`. Judges only successive maps.
inline std::optional<std::string> wrong_change_of_minimum(const ClusterMap& before, const ClusterMap& map) {
  const bool is_next = map.cluster == before.cluster && map.revision == before.revision + 1;
  if (!is_next || !map.copies.is_automatic || map.copies.minimum == before.copies.minimum) return std::nullopt;
  if (map.copies.minimum > before.copies.minimum) {
    const auto has_three = [](const PartitionRecord& record) { return record.holders() >= 3; };
    if (std::ranges::all_of(map.partitions, has_three)) return std::nullopt;
    return fmt::format("map {} raises the minimum, although a partition has fewer than three holders", map.revision);
  }
  if (map.replicas() < 3 || map.nodes.size() < 3) return std::nullopt;
  const bool begins_departure = std::ranges::any_of(before.nodes, [&map](const NodeRecord& node) {
    const NodeRecord* const after = map.find(node.id);
    if (after == nullptr) return node.state == NodeState::down;
    return node.state != NodeState::leaving && after->state == NodeState::leaving;
  });
  const auto remaining = std::ranges::count(map.nodes, NodeState::active, &NodeRecord::state);
  if (begins_departure && remaining < 3) return std::nullopt;
  const bool has_leave = std::ranges::contains(map.nodes, NodeState::leaving, &NodeRecord::state);
  if (has_leave && remaining < 2) return std::nullopt;
  return fmt::format("map {} lowers the minimum, although no leave and no forget needs that", map.revision);
}

}  // namespace dht::testing::simulation
