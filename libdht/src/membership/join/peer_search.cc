#include "membership/join/peer_search.h"

#include <fmt/format.h>

#include "map/node_roles.h"

namespace dht::cluster {

bool is_preferred(const ClusterMap& cluster, const ClusterMap& over) noexcept {
  if (cluster.nodes.size() != over.nodes.size()) return cluster.nodes.size() > over.nodes.size();
  return cluster.cluster < over.cluster;
}

bool shows_cluster(const Greeting& greeting, const ClusterMap& own, NodeId self) {
  return greeting.map() && (greeting.map()->cluster != own.cluster || !is_alone(own, self));
}

FoundCluster find_cluster(const std::vector<Greeting>& greetings, const ClusterMapPtr& own, NodeId self) {
  FoundCluster result;
  for (const Greeting& greeting : greetings) {
    const ClusterMapPtr map = greeting.map();
    if (!map) {
      if (!result.unreached.empty()) result.unreached += "; ";
      result.unreached += fmt::format("{}: {}", to_string(greeting.address), greeting.fault());
    } else if (map->cluster == own->cluster) {
      const bool is_newest = !result.home || is_newer(*map, *result.home);
      if (is_newest && shows_cluster(greeting, *own, self)) result.home = map;
    } else if (own->is_or_was(map->cluster)) {
      // The peer is in this node's cluster, but does not know yet that a forced recovery has given it a new id.
      if (!result.home) result.home = own;
    } else if (!result.cluster || is_preferred(*map, *result.cluster)) {
      result.cluster = map;
      result.peer = greeting.answer.who;
      result.is_busy = greeting.answer.try_later;
    }
  }
  return result;
}

}  // namespace dht::cluster
