#include "wire/map_update.h"

#include "map/node_roles.h"
#include "wire/client.h"
#include "wire/control_fields.h"

namespace dht::wire {

static void visit_fields(FieldVisitor visit, MapDifference& difference) {
  visit({{1, difference.base, kAlways}, {2, difference.bytes, kAlways}});
}

void visit_fields(FieldVisitor visit, MapUpdate& update) {
  visit({{1, update.revision, kAlways}, {2, update.digest, kAlways}, {3, update.differences}});
}

/// Not in client.cc, so that a build of the client alone needs no cluster map.
Routes routes_in(const ClusterMap& map) {
  Routes routes{.partitioner = map.settings.partitioner};
  std::vector<std::uint32_t> indices;  // in the order of the map's nodes
  for (const NodeRecord& node : map.nodes) {
    const bool serves = cluster::is_member(&node);
    indices.push_back(serves ? static_cast<std::uint32_t>(routes.members.size()) : Routes::kNoPrimary);
    if (serves) routes.members.push_back({node.id, node.address});
  }
  for (const PartitionRecord& partition : map.partitions) {
    routes.primaries.push_back(indices[map.index_of(partition.primary)]);
    routes.terms.push_back(partition.backups.empty() ? 0 : partition.primary_term);
  }
  return routes;
}

}  // namespace dht::wire
