// The head of a cluster map: all its fields except the nodes and the partitions. A whole map and a difference of two
// maps both contain it, with the same tags.
//
// Thread rule: pure functions.
#pragma once

#include <cstdint>

#include <dht/cluster_map.h>

#include "codec/tagged.h"

namespace dht::wire {

namespace map_tag {
enum : std::uint32_t {
  cluster = 1,
  revision,
  partitions,
  replicas,
  leader,
  leader_term,
  voter,
  node,
  roles,
  next_voter,
  lease_ms,
  partitioner,
  former,
  scan_seed,
  when_full,
  removed_node,
  least_protocol,
  present_replicas,
  min_copies,
  wanted_min_copies,
  raised_from,
  former_replicas,
  former_min_copies,
};
}

TaggedWriter write_head(const ClusterMap& map);
/// Reads the current field into `map`. Ignores a field that does not belong to the head.
void read_head_field(TaggedReader& r, ClusterMap& map);

}  // namespace dht::wire
