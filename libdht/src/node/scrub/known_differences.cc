#include "node/scrub/known_differences.h"

#include <algorithm>
#include <cstddef>
#include <numeric>
#include <optional>

#include "map/node_roles.h"

namespace dht::node {
namespace {

/// The listed partitions, or all partitions if the list is cut.
std::vector<PartitionId> possible_partitions(const CopyFault& fault, std::size_t partition_count) {
  std::vector<PartitionId> partitions = fault.partitions;
  if (fault.count > partitions.size()) {
    partitions.resize(partition_count);
    std::iota(partitions.begin(), partitions.end(), PartitionId{0});
  }
  std::erase_if(partitions, [&](PartitionId partition) { return partition >= partition_count; });
  return partitions;
}

/// Empty unless this node is a backup of the partition, and has seen a comparison since it became one.
std::optional<bool> differs_from_primary(const PartitionSlot& slot) {
  return slot.has_role(replica::Role::backup) ? slot.replica->reader()->differs() : std::nullopt;
}

}  // namespace

void KnownDifferences::note_comparison(const ComparisonResult& result, const ClusterMap& map) {
  const auto has_ended = [&](const auto& known) {
    const auto [peer, partition] = known.first;
    // A member that is down was not compared, and may return with its copy.
    return partition == result.partition && !result.differing.contains(peer) && !cluster::is_down(map, peer);
  };
  const bool has_forgotten = result.is_complete && std::erase_if(differences_, has_ended) != 0;
  for (const NodeId peer : result.differing) {
    NodeId& outlier = differences_[{peer, result.partition}];
    if (result.is_complete && result.has_equal_backup && result.differing.size() == 1) outlier = peer;
  }
  if (has_forgotten || !result.differing.empty()) on_change_();
}

void KnownDifferences::learn(const std::vector<CopyFault>& faults, const PartitionTable& table) {
  for (const CopyFault& fault : faults) {
    if (fault.kind != CopyFault::Kind::different) continue;
    if (fault.node != table.self() && fault.peer != table.self()) continue;
    const NodeId peer = fault.node == table.self() ? fault.peer : fault.node;
    for (const PartitionId partition : possible_partitions(fault, table.size()))
      learn_partition(partition, peer, fault.outlier, table);
  }
}

void KnownDifferences::learn_partition(PartitionId partition, NodeId peer, NodeId outlier,
                                       const PartitionTable& table) {
  if (const auto known = differences_.find({peer, partition}); known != differences_.end()) {
    if (known->second || !outlier) return;
    known->second = outlier;
    return on_change_();
  }
  const ClusterMapPtr map = table.map();
  const PartitionRecord& record = map->partitions[partition];
  if (!record.is_held_by(peer) || !table.with_slot(partition, differs_from_primary).value_or(false)) return;
  // The status should not go on naming a member whose copy has moved away.
  std::erase_if(differences_, [&](const auto& former) {
    const bool tells_no_more = !former.second || former.second == outlier;
    return former.first.second == partition && !record.is_held_by(former.first.first) && tells_no_more;
  });
  differences_[{peer, partition}] = outlier;
  on_change_();
}

void KnownDifferences::forget_ended(const PartitionTable& table) {
  const ClusterMapPtr map = table.map();
  replace_former_peers(*map, table.self());
  const auto has_ended = [&](const auto& known) {
    const NodeId peer = known.first.first;
    const PartitionId partition = known.first.second;
    if (partition >= table.size()) return true;
    // A replaced directory has another id. But a wrong copy stays wrong, whatever becomes of the others.
    if (map->find(peer) == nullptr && known.second != table.self()) return true;
    if (table.is_dropping(partition)) return false;
    return table.with_slot(partition, [&](const PartitionSlot& slot) {
      if (!slot.replica) return !map->partitions[partition].is_held_by(table.self());
      return !differs_from_primary(slot).value_or(true);
    });
  };
  if (std::erase_if(differences_, has_ended) != 0) on_change_();
}

/// The leader lists only differences between members. A wrong copy also differs from that of its present primary.
void KnownDifferences::replace_former_peers(const ClusterMap& map, NodeId self) {
  std::vector<std::pair<NodeId, PartitionId>> outdated;
  for (const auto& [place, outlier] : differences_) {
    const auto [peer, partition] = place;
    if (outlier != self || map.find(peer) != nullptr || partition >= map.partitions.size()) continue;
    if (map.partitions[partition].primary != self) outdated.push_back(place);
  }
  for (const auto& [peer, partition] : outdated) {
    differences_.erase({peer, partition});
    differences_[{map.partitions[partition].primary, partition}] = self;
  }
  if (!outdated.empty()) on_change_();
}

void KnownDifferences::add_to(NodeReport& report, NodeId self) const {
  for (const auto& [place, outlier] : differences_) {
    const auto [peer, partition] = place;
    auto fault = std::ranges::find(report.differences, std::pair(peer, outlier),
                                   [](const CopyFault& known) { return std::pair(known.peer, known.outlier); });
    if (fault == report.differences.end()) {
      fault = report.differences.insert(
          fault, {.kind = CopyFault::Kind::different, .node = self, .peer = peer, .outlier = outlier});
    }
    fault->add_partition(partition);
  }
}

}  // namespace dht::node
