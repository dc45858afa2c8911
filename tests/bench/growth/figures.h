// Helpers of the growth benchmark: processor time, and cluster maps of any size with evenly spread partitions.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <vector>

#include <dht/cluster_map.h>

#include "plan/layout.h"

namespace dht::growth {

/// The processor time that this process has used so far.
double processor_seconds();

/// Nodes are put into three zones in turn.
std::string zone_of(std::size_t number);

/// The ids are spread over all 64 bits, as random ones are, and are the same in every run.
NodeRecord make_node(std::size_t number, NodeState state);

/// The map of a cluster that one node founded, laid out by the planner. All members are active. The first one leads,
/// and up to five are voters.
ClusterMap make_map(std::size_t nodes, std::uint32_t partitions, std::uint32_t copies = kDefaultReplicas);

/// The number of learners that the change to this map added.
std::uint64_t learners_added_by(const ClusterMap& map);

std::vector<PartitionHolders> holdings(const ClusterMap& map);
/// The zones point into `map`.
std::vector<ZonedMember> members(const ClusterMap& map);

}  // namespace dht::growth
