// The difference between two maps of one cluster: the records that have changed. A difference applies only to the
// earlier map. Nodes identify that map by its *digest*: a hash of its contents.
//
// If the two maps share their unchanged records (dht/shared_list.h), the work depends on the changes only.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <dht/cluster_map.h>

namespace dht::cluster {

/// A node that was added, removed or changed. Each pointer is null if its map lacks the node.
struct ChangedNode {
  const NodeRecord* before = nullptr;
  const NodeRecord* after = nullptr;
};

/// In ascending order of id. The result points into the maps.
std::vector<ChangedNode> changed_nodes(const ClusterMap& before, const ClusterMap& after);

/// See libdht/doc/internals/wire_format.md. Both maps must have the same settings.
std::string encode_difference(const ClusterMap& before, const ClusterMap& after);
/// Returns nullopt if the bytes are malformed, or if the result is unsound or is not newer than `before` (`is_newer`).
std::optional<ClusterMap> apply_difference(const ClusterMap& before, std::string_view bytes);

std::uint64_t digest_of(const ClusterMap& map);
/// Returns the digest of `after` minus the digest of `before`, modulo 2^64.
std::uint64_t change_of_digest(const ClusterMap& before, const ClusterMap& after);

}  // namespace dht::cluster
