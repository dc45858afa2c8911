// first_map: makes the first cluster map for nodes that found a cluster together.
//
// Thread rule: a pure function.
#pragma once

#include <vector>

#include <dht/cluster_map.h>

namespace dht::cluster {

/// Makes a map in which all `founders` are active members with planned shares of the partitions. All partitions begin
/// empty. `leader` must be one of the founders.
ClusterMap first_map(ClusterId cluster, const ClusterSettings& settings, NodeId leader,
                     std::vector<NodeRecord> founders);

}  // namespace dht::cluster
