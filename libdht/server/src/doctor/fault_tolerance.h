// fault_tolerance: how many more members or zones may fail at once, while the cluster still serves every key.
//
// Thread rule: a pure function.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include <dht/node.h>

namespace dhtd::doctor {

struct FaultTolerance {
  std::size_t members = 0;  ///< the least of the next three
  std::size_t by_voters = 0;
  std::size_t by_copies = 0;  ///< with one more failure, an entry may have no living copy
  std::size_t by_minimum = 0;
  std::size_t zones = 0;
  bool is_exhausted = false;  ///< no failure is left, although the settings ask for that
  std::string message{};
};

/// Nullopt if the node has no lease, and so does not know which members are alive.
std::optional<FaultTolerance> fault_tolerance(const dht::NodeStatus& status);

/// True if the settings of the copies go beyond the defaults, which also serve one or two nodes.
inline bool asks_for_tolerance(const dht::ClusterMap& map) {
  return map.replicas() > dht::kDefaultReplicas || (map.copies.wanted_minimum > 1 && !map.copies.is_automatic);
}

}  // namespace dhtd::doctor
