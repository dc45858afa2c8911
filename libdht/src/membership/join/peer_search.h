// Finds the cluster to join in the answers of the peers that a join names.
//
// A peer may be this node itself under another address. Its answer then names this node's cluster of one, and is
// ignored.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <vector>

#include "membership/survey.h"

namespace dht::cluster {

/// True if the nodes of the cluster `over` should join `cluster`, and not the other way round. `cluster` then has more
/// members or, with equally many, the smaller id.
bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept;

struct FoundCluster {
  /// The cluster to join, or null.
  ClusterMapPtr cluster{};
  NodeId peer{};         ///< the peer that answered from that cluster
  bool is_busy = false;  ///< `peer` is itself joining a cluster
  /// The newest map of this node's own cluster that the peers know; null if no peer is in that cluster.
  ClusterMapPtr home{};
  std::string unreached{};  ///< for people: which peers did not answer, and why
};

/// True if a node other than `self` has answered with a map. `own` is the map of `self`.
bool shows_cluster(const Greeting& greeting, const ClusterMap& own, NodeId self);

FoundCluster find_cluster(const std::vector<Greeting>& greetings, const ClusterMapPtr& own, NodeId self);

}  // namespace dht::cluster
