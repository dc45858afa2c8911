#include "map/lineage.h"

#include <algorithm>
#include <cstddef>

namespace dht::cluster {
namespace {

bool may_succeed(const PartitionRecord& later, const PartitionRecord& earlier) {
  if (later.epoch < earlier.epoch || later.empty_from < earlier.empty_from) return false;
  if (later.primary_term != earlier.primary_term) return later.primary_term > earlier.epoch;
  return later.primary == earlier.primary && (later.epoch > earlier.epoch || later.backups == earlier.backups);
}

}  // namespace

bool may_descend(const ClusterMap& later, const ClusterMap& earlier) {
  if (later.leader_term < earlier.leader_term || later.least_protocol < earlier.least_protocol) return false;
  if (later.leader_term == earlier.leader_term && later.leader != earlier.leader) return false;
  return std::ranges::all_of(later.partitions.differing_indices(earlier.partitions),
                             [&](std::size_t p) { return may_succeed(later.partitions[p], earlier.partitions[p]); });
}

}  // namespace dht::cluster
