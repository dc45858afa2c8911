// Helpers that give the nodes of a testing::Cluster a static membership.
//
// Thread rule: functions without state.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <dht/membership.h>
#include <dht/testing/cluster.h>

namespace dht::testing {

/// Lists the first `size` nodes of a Cluster. Node `i` has the id `i + 1`.
inline std::vector<NodeRecord> static_nodes(std::uint64_t size) {
  std::vector<NodeRecord> nodes;
  for (std::uint64_t i = 0; i < size; ++i) {
    const std::string name = "node" + std::to_string(i);
    nodes.push_back({.id = NodeId{i + 1}, .name = name, .address = {name, 9876}});
  }
  return nodes;
}

/// Returns the result for `ClusterOptions::on_new_process`.
inline std::shared_ptr<void> inject(const NewProcess& process, std::shared_ptr<Membership> membership) {
  if (!process.options.id) process.options.id = NodeId{process.node + 1};
  process.parts.membership = membership.get();
  return membership;
}

}  // namespace dht::testing
