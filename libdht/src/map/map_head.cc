#include "map/map_head.h"

#include "codec/fields.h"

namespace dht::wire {

/// Nodes compare a hash of these bytes, so the order of the rows must stay. `map_tag` has the missing tags.
static void visit_fields(FieldVisitor visit, ClusterMap& map) {
  const bool has_copies = map.copies != CopySettings{};
  visit({
      {1, map.cluster, kAlways},
      {2, map.revision, kAlways},
      {3, map.settings.partitions, kAlways},
      {4, map.settings.replicas, kAlways},
      {5, map.leader, kAlways},
      {6, map.leader_term, kAlways},
      {7, map.voters, UnlimitedList{}},
      {10, map.next_voters, UnlimitedList{}},
      {11, map.settings.lease_ms, kAlways},
      {12, map.settings.partitioner, kAlways},
      {14, map.settings.scan_seed, kAlways},
      {15, map.settings.when_full, kAlways, EnumUpTo<WhenFull::evict>{}},
      {13, map.former, UnlimitedList{}},
      {17, map.least_protocol, map.least_protocol != kBaseProtocol},
      {18, map.copies.replicas, has_copies},
      {19, map.copies.minimum, has_copies},
      {20, map.copies.wanted_minimum, has_copies},
      {21, map.copies.raised_from, has_copies},
      {22, map.copies.former_replicas, has_copies},
      {23, map.copies.former_minimums, has_copies},
      {24, map.copies.is_automatic},
  });
}

TaggedWriter write_head(const ClusterMap& map) { return write_fields(map); }

bool read_head(std::string_view bytes, ClusterMap& map) { return read_fields(bytes, map); }

}  // namespace dht::wire
