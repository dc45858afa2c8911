// Encodes and decodes a cluster map as tagged fields. The roles in all partitions are packed into one field, because
// there are up to 16384 partitions.
#include <dht/cluster_map.h>
#include <dht/partitioner.h>

#include "map/map_head.h"
#include "map/node_record.h"
#include "map/partition_record.h"

namespace dht {

std::string encode(const ClusterMap& map) {
  wire::TaggedWriter w = wire::write_head(map);
  for (const NodeRecord& node : map.nodes)
    w.put_message(wire::map_tag::node, wire::write_fields(node));
  std::string roles;
  roles.reserve(map.partitions.size() * 10);
  for (const PartitionRecord& record : map.partitions)
    wire::append_record(roles, record, [&](NodeId node) { return map.index_of(node); });
  // Write this field last. It is never empty, so the reader recognizes a truncated map.
  w.put_bytes(wire::map_tag::roles, roles);
  return std::move(w).take();
}

std::optional<ClusterMap> decode_cluster_map(std::string_view bytes) {
  ClusterMap map;
  std::vector<NodeRecord> nodes;
  std::string_view roles;
  wire::TaggedReader r(bytes);
  while (r.next()) {
    if (r.tag() == wire::map_tag::node) wire::append_in_order(r, nodes);
    if (r.tag() == wire::map_tag::roles) roles = r.bytes();
  }
  if (!r.ok() || !wire::read_head(bytes, map) || !is_valid_partition_count(map.settings.partitions))
    return std::nullopt;
  map.nodes = std::move(nodes);
  for (PartitionId p = 0; p < map.settings.partitions; ++p) {
    PartitionRecord record;
    if (!wire::take_record(roles, map.nodes, record)) return std::nullopt;
    map.partitions.push_back(std::move(record));
  }
  if (!roles.empty() || violation(map)) return std::nullopt;
  return map;
}

}  // namespace dht
