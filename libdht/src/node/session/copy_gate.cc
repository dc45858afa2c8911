#include "node/session/copy_gate.h"

#include <algorithm>
#include <functional>

#include "map/copy_rules.h"
#include "map/node_roles.h"

namespace dht::node {

using cluster::CopyPurpose;

bool CopyGate::admits_to_partial_copy(const Replica& replica, const wire::StreamPiece& piece) {
  if (!replica.takes_pieces_of(piece.stream)) return true;  // the replica refuses the piece, or begins a new stream
  const std::uint64_t bytes = MemoryLimit::bytes_of_puts(piece.changes);
  const Space space = memory_.space();
  if (bytes <= cluster::room_bytes(space, CopyPurpose::rebalance)) return true;
  // A leader of release 0.4.0 would repeat the copy for ever, and no leave would end. Only a disk is worth that.
  const bool is_planned = space.is_on_disk || memory_.does_leader_plan_room();
  if (bytes <= cluster::room_bytes(space, is_planned ? purpose_of(replica) : CopyPurpose::rescue)) return true;
  ++given_up_;
  membership_.report_within(Duration::zero());
  return false;
}

/// The map does not say why a copy is missing, so the leader may keep a lower level.
CopyPurpose CopyGate::purpose_of(const Replica& replica) const {
  const ClusterMapPtr map = table_.map();
  if (replica.usable_at() || replica.since() > map->revision) return CopyPurpose::rescue;
  const PartitionRecord& record = map->partitions[replica.partition()];
  const auto stays = [&](NodeId node) { return cluster::is_active(*map, node); };
  const auto runs = [&](NodeId node) { return !cluster::is_down(*map, node); };
  if (cluster::count_holders(record, stays) < map->copies.wanted_minimum) return CopyPurpose::rescue;
  return cluster::count_holders(record, runs) < map->replicas() ? CopyPurpose::repair : CopyPurpose::rebalance;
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
