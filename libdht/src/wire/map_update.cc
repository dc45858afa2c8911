#include "wire/map_update.h"

#include "codec/list.h"
#include "map/node_roles.h"
#include "wire/client.h"

namespace dht::wire {

namespace {

namespace update_tag {
enum : std::uint32_t { revision = 1, digest, difference };
}
namespace difference_tag {
enum : std::uint32_t { base = 1, bytes };
}

bool read_difference(TaggedReader r, MapDifference& difference) {
  while (r.next()) {
    if (r.tag() == difference_tag::base) difference.base = r.u64();
    if (r.tag() == difference_tag::bytes) difference.bytes = r.string();
  }
  return r.ok();
}

}  // namespace

TaggedWriter write(const MapUpdate& update) {
  TaggedWriter w;
  w.put_u64(update_tag::revision, update.revision);
  w.put_u64(update_tag::digest, update.digest);
  for (const MapDifference& difference : update.differences) {
    TaggedWriter one;
    one.put_u64(difference_tag::base, difference.base);
    one.put_bytes(difference_tag::bytes, difference.bytes);
    w.put_message(update_tag::difference, one);
  }
  return w;
}

bool read(TaggedReader r, MapUpdate& update) {
  while (r.next()) {
    if (r.tag() == update_tag::revision) update.revision = r.u64();
    if (r.tag() == update_tag::digest) update.digest = r.u64();
    if (r.tag() == update_tag::difference) append(r, update.differences, read_difference);
  }
  return r.ok();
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
  for (const PartitionRecord& partition : map.partitions)
    routes.primaries.push_back(indices[map.index_of(partition.primary)]);
  return routes;
}

}  // namespace dht::wire
