// StaticList: what a node with a static membership tells its peers about its list of nodes.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>

#include <dht/cluster_map.h>

namespace dht::wire {

struct StaticList {
  std::uint64_t digest = 0;  ///< see `list_digest`
  bool has_served = false;   ///< the sending process has held a lease
  bool has_entries = false;  ///< the sending process has had entries, stored or written
  bool is_raised = false;    ///< the sender's map has kTransactionsProtocol, which `digest` covers, too

  bool operator==(const StaticList&) const = default;
};

/// A hash of the primary of each partition. Nodes store it, so the result must never change.
std::uint64_t primaries_digest(const ClusterMap& map);
/// A hash of all that decides which node has a key, and of a raised protocol version. Nodes compare it, so the result
/// must never change.
std::uint64_t list_digest(const ClusterMap& map);

}  // namespace dht::wire
