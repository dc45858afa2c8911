// The choice of voters: which members should decide about the next cluster map.
//
// Thread rule: pure functions.
#pragma once

#include <vector>

#include <dht/cluster_map.h>

namespace dht::cluster {

/// The largest number of voters. It is small because each voter takes part in every change of the map.
inline constexpr std::size_t kMostVoters = 5;
/// Three voters survive the loss of one voter. In three zones they also survive the loss of a zone.
inline constexpr std::size_t kFewestSafeVoters = 3;

/// Chooses the voters that the cluster of `map` should have: an odd number of `candidates`, at most `kMostVoters`. The
/// leader must be a candidate, and comes first. The voters are spread over the zones as evenly as possible. Among
/// equals, present voters are preferred, then nodes that are not down, and then lower ids. If one of three zones would
/// have three of five voters, chooses only three voters: one in each zone.
std::vector<NodeId> plan_voters(const ClusterMap& map, std::vector<NodeId> candidates);

/// True if both lists hold the same nodes, in any order.
bool same_voters(std::vector<NodeId> a, std::vector<NodeId> b);

/// True if the node may be elected leader. It must be a voter or, during a change of voters, one of the next voters.
bool may_lead(const ClusterMap& map, NodeId node);

}  // namespace dht::cluster
