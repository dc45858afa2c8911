#include "node/session/replication/copy_gate.h"

#include <algorithm>
#include <functional>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::node {

using cluster::CopyPurpose;

namespace {

/// The map does not say why a copy is missing, so the leader may keep a lower level.
CopyPurpose purpose_of(const replica::PartitionCopy& copy, const ClusterMap& map, NodeId self,
                       const MemoryLimit& memory) {
  const PartitionRecord& record = map.partitions[copy.partition];
  const auto stays = [&](NodeId node) {
    return node != self && cluster::is_active(map, node) && !memory.is_draining(node);
  };
  const auto runs = [&](NodeId node) { return !cluster::is_down(map, node); };
  const auto has_old_copy = [self](const LearnerRecord& learner) {
    return learner.node == self && learner.has_old_copy;
  };
  // A new copy is usable, too, when it is complete. From then on only the map tells it from an old copy.
  const bool catches_up = copy.usable_at() && (!copy.is_complete || std::ranges::any_of(record.learners, has_old_copy));
  const std::size_t needed = catches_up ? map.replicas() : map.copies.wanted_minimum;
  if (cluster::count_holders(record, stays) < needed) return CopyPurpose::rescue;
  return cluster::count_holders(record, runs) < map.replicas() ? CopyPurpose::repair : CopyPurpose::rebalance;
}

}  // namespace

bool CopyGate::admits(const replica::PartitionCopy& copy, const wire::Changes& changes) {
  const std::uint64_t bytes = MemoryLimit::bytes_of_puts(changes);
  const Space space = memory_.space();
  if (bytes <= cluster::room_bytes(space, CopyPurpose::rebalance)) return true;
  const ClusterMapPtr map = table_.map();
  // A leader that plans no room would repeat the copy for ever, and no leave would end. Only a disk is worth that.
  const bool is_planned = space.is_on_disk || memory_.does_leader_plan_room();
  if (bytes <=
      cluster::room_bytes(space, is_planned ? purpose_of(copy, *map, table_.self(), memory_) : CopyPurpose::rescue))
    return true;
  if (!may_blame_old_map(copy.stream.since, map->revision)) {
    ++given_up_;
    membership_.report_within(Duration::zero());
  }
  return false;
}

bool CopyGate::has_spare_room(std::uint64_t bytes) const {
  return bytes < cluster::room_bytes(memory_.space(), CopyPurpose::rebalance);
}

/// A copy can overtake the map that allows it a higher level. The leader should then simply repeat the copy. But if
/// that map has come and a copy fails again, room is the cause.
bool CopyGate::may_blame_old_map(Revision since, Revision known) {
  const Revision awaited = awaited_map_;
  const bool is_map_missing = since > known && (awaited == 0 || awaited > known);
  awaited_map_ = is_map_missing ? since : 0;
  return is_map_missing;
}

void summarize_sizes(std::vector<PartitionSize> held, CopyReport& report) {
  constexpr std::size_t kMostListed = 32;
  report.held = static_cast<std::uint32_t>(held.size());
  report.held_bytes = 0;
  for (const PartitionSize& size : held)
    report.held_bytes += size.bytes;
  // A copy with a tiny part of the node's bytes cannot spoil the estimate.
  const std::uint64_t average = report.held_bytes / std::max<std::size_t>(held.size(), 1);
  const std::uint64_t least = std::max(average + average / 4, report.held_bytes / 128);
  std::erase_if(held, [least](const PartitionSize& size) { return size.bytes <= least; });
  std::ranges::stable_sort(held, std::greater(), &PartitionSize::bytes);
  report.largest.assign(held.begin(), held.begin() + static_cast<std::ptrdiff_t>(std::min(held.size(), kMostListed)));
}

}  // namespace dht::node
