#include "one_owner.h"

#include <utility>

#include <fmt/format.h>

namespace dht::testing::simulation {

std::optional<std::string> Owners::look_at(Node& node, std::size_t place, unsigned incarnation) {
  const ClusterMapPtr map = node.map();
  const NodeId id = node.id();
  std::vector<Owner>& owners = last_owners_[map->cluster];
  owners.resize(map->partitions.size());
  for (PartitionId partition = 0; partition < owners.size(); ++partition) {
    // "One primary" checks that a node serves nothing else.
    const auto owned = map->partitions[partition].primary == id ? node.placement().owns(partition) : std::nullopt;
    if (!owned) continue;
    if (!node.has_cluster()) return fmt::format("node{} owns partition {} before it has a cluster", place, partition);
    if (node.has_left()) return fmt::format("node{} owns partition {} after its removal", place, partition);
    const Owner last = std::exchange(owners[partition], {place, incarnation, owned->term, looks_});
    if (last.look == looks_)
      return fmt::format("node{} and node{} own partition {} at the same time", last.place, place, partition);
    const bool is_same_process = last.place == place && last.incarnation == incarnation;
    if (owned->term < last.term || (owned->term == last.term && !is_same_process)) {
      return fmt::format("the term of partition {} has not grown: node{} had {}, and now node{} has {}", partition,
                         last.place, last.term, place, owned->term);
    }
  }
  return std::nullopt;
}

std::optional<std::string> Owners::look_at(Cluster& cluster) {
  begin_look();
  for (std::size_t place = 0; place < cluster.size(); ++place) {
    if (!cluster.is_running(place)) continue;
    if (auto broken = look_at(cluster.node(place), place, restarts_[place])) return broken;
  }
  return std::nullopt;
}

}  // namespace dht::testing::simulation
