// Asks each node once for the numbers of entries in its partitions, so that a count need not ask each partition.
//
// Thread rule: the handler may be called on any thread, also inside the call.
#pragma once

#include <map>
#include <memory>

#include "node/session/session.h"

namespace dht::node {

/// Lacks the partitions that their node could not count at once, or in time.
using PartitionCounts = std::map<PartitionId, std::uint32_t>;

/// Counts the partitions from `begin` up to, but without, `end`, of which there must be at least one. The cluster must
/// have protocol 6.
void count_partitions(const std::shared_ptr<ClusterSession>& session, OperationTable& operations, PartitionId begin,
                      PartitionId end, Instant deadline, Function<void(PartitionCounts)> handler);

}  // namespace dht::node
