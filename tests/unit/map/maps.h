// Maps for the tests of this folder.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <dht/cluster_map.h>

namespace dht::testing {

/// Node k of a test: id k, name "n<k>".
inline NodeRecord node_record(std::uint64_t k, NodeState state = NodeState::active) {
  return {NodeId{k}, "n" + std::to_string(k), {"host" + std::to_string(k), 9876}, state};
}

/// Nodes 1 to `nodes`, all active, are primary of the partitions in turn. Node 1 leads, and the first nodes are the
/// voters.
inline ClusterMap even_map(std::uint32_t nodes, std::uint32_t partitions) {
  ClusterMap map = found_cluster(ClusterId{77}, {.partitions = partitions}, NodeId{1}, "n1", {"host1", 9876});
  map.least_protocol = kTransactionsProtocol;
  for (std::uint64_t k = 2; k <= nodes; ++k)
    map.nodes.push_back(node_record(k));
  for (std::uint64_t k = 2; k <= (nodes % 2 == 1 ? nodes : nodes - 1) && k <= 5; ++k)
    map.voters.push_back(NodeId{k});
  for (std::uint32_t p = 0; p < partitions; ++p)
    map.partitions.edit(p).primary = NodeId{1 + p % nodes};
  return map;
}

/// `members` nodes with `replicas` copies of each partition: the backups are the nodes after the primary, and node 1 is
/// the only voter.
inline ClusterMap copied_map(std::uint32_t members, std::uint32_t replicas = 2, std::uint32_t partitions = 4) {
  ClusterMap map = even_map(members, partitions);
  map.settings.replicas = replicas;
  map.voters = {NodeId{1}};
  for (PartitionId p = 0; p < partitions; ++p) {
    PartitionRecord& record = map.partitions.edit(p);
    for (std::uint64_t next = 1; next < std::min<std::uint64_t>(replicas, members); ++next)
      record.backups.push_back(NodeId{1 + (record.primary.value - 1 + next) % members});
    std::sort(record.backups.begin(), record.backups.end());
  }
  return map;
}

/// The same map, with durable storage at every node.
inline ClusterMap durable(ClusterMap map) {
  for (std::size_t i = 0; i < map.nodes.size(); ++i)
    map.nodes.edit(i).is_durable = true;
  return map;
}

/// The same map with other zones. Each letter is the zone of one node.
inline ClusterMap with_zones(ClusterMap map, std::string_view letters) {
  for (std::size_t i = 0; i < letters.size(); ++i)
    map.nodes.edit(i).zone = letters.substr(i, 1);
  return map;
}

/// A sound map of any shape: random ids, states, several voters, backups and learners.
inline ClusterMap random_map(std::mt19937_64& random, std::size_t most_nodes = 12) {
  ClusterMap map{.cluster = {random() | 1},
                 .revision = 1 + (random() >> (random() % 64)),
                 .settings = {.partitions = 1u << (random() % 8),
                              .replicas = 1 + static_cast<std::uint32_t>(random() % 4),
                              .when_full = random() % 2 == 0 ? WhenFull::refuse : WhenFull::evict},
                 .leader = {},
                 .leader_term = random() % 1000,
                 .voters = {},
                 .nodes = {},
                 .partitions = {}};
  for (std::size_t n = random() % 3; n > 0; --n)
    map.former.push_back({(random() | 3) - 1});  // even, so never the present one
  std::vector<NodeId> holders;
  std::uint64_t id = 0;
  for (std::size_t n = 1 + random() % most_nodes; n > 0; --n) {
    id += 1 + random() % (std::uint64_t{1} << (random() % 58));
    NodeRecord node = node_record(id, static_cast<NodeState>(random() % 4));
    node.is_durable = random() % 2 == 0;
    if (random() % 2 == 0) node.zone = "zone" + std::to_string(random() % 3);
    if (holders.empty() && n == 1) node.state = NodeState::active;
    if (node.state != NodeState::joining) holders.push_back(node.id);
    map.nodes.push_back(std::move(node));
  }
  const auto some_of_them = [&] {
    std::shuffle(holders.begin(), holders.end(), random);
    return holders.begin() + 1 + static_cast<std::ptrdiff_t>(random() % holders.size());
  };
  map.voters.assign(holders.begin(), some_of_them());
  map.leader = map.voters.front();
  if (random() % 2 == 0) map.next_voters.assign(holders.begin(), some_of_them());
  for (std::uint32_t p = 0; p < map.settings.partitions; ++p) {
    const auto end = some_of_them();
    map.partitions.push_back({});
    PartitionRecord& partition = map.partitions.edit(p);
    partition.epoch = 1 + (random() >> (random() % 64));
    partition.primary_term = 1 + random() % partition.epoch;
    partition.empty_from = 1 + random() % partition.primary_term;
    if (random() % 2 == 0) partition.floor = random() >> (1 + random() % 63);
    partition.primary = holders.front();
    for (auto node = holders.begin() + 1; node != end; ++node) {
      if (random() % 2 == 0) {
        partition.backups.push_back(*node);
      } else {
        partition.learners.push_back({*node, random() % (map.revision + 1), random() % 2 == 0});
      }
    }
  }
  return map;
}

}  // namespace dht::testing
