// The head of a cluster map: all its fields except the nodes and the partitions. A whole map and a difference of two
// maps both contain it, with the same tags.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include <dht/cluster_map.h>

#include "codec/tagged.h"

namespace dht::wire {

/// The tags of the fields outside the head.
namespace map_tag {
enum : std::uint32_t { node = 8, roles = 9, removed_node = 16 };
}

TaggedWriter write_head(const ClusterMap& map);
/// Reads the head of a map or a difference, and skips the other fields. Returns false if the bytes are malformed.
bool read_head(std::string_view bytes, ClusterMap& map);

}  // namespace dht::wire
