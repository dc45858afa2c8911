#include "map/node_record.h"

#include <cstdint>

namespace dht::wire {

namespace {

namespace node_tag {
enum : std::uint32_t { id = 1, name, host, port, state, is_durable, metadata, zone };
}

}  // namespace

TaggedWriter write(const NodeRecord& node) {
  TaggedWriter w;
  w.put_id(node_tag::id, node.id);
  w.put_bytes(node_tag::name, node.name);
  w.put_bytes(node_tag::host, node.address.host);
  w.put_u64(node_tag::port, node.address.port);
  w.put_enum(node_tag::state, node.state);
  if (node.is_durable) w.put_bool(node_tag::is_durable, true);
  if (!node.metadata.empty()) w.put_bytes(node_tag::metadata, node.metadata);
  if (!node.zone.empty()) w.put_bytes(node_tag::zone, node.zone);
  return w;
}

bool read(TaggedReader r, NodeRecord& node) {
  while (r.next()) {
    switch (r.tag()) {
      case node_tag::id:
        node.id = r.id<NodeId>();
        break;
      case node_tag::name:
        node.name = r.string();
        break;
      case node_tag::host:
        node.address.host = r.string();
        break;
      case node_tag::port:
        node.address.port = r.u16();
        break;
      case node_tag::state:
        node.state = r.enumeration(NodeState::down);
        break;
      case node_tag::is_durable:
        node.is_durable = r.boolean();
        break;
      case node_tag::metadata:
        node.metadata = r.string();
        break;
      case node_tag::zone:
        node.zone = r.string();
        break;
    }
  }
  return r.ok() && node.metadata.size() <= kMaxMetadataBytes && (node.zone.empty() || is_valid_name(node.zone));
}

void append_in_order(TaggedReader& r, std::vector<NodeRecord>& nodes) {
  NodeRecord node;
  // An empty record has id 0, so it fails here, and a flood of empty records takes no memory.
  if (!read(r.message(), node) || node.id <= (nodes.empty() ? NodeId{} : nodes.back().id)) return r.fail();
  nodes.push_back(std::move(node));
}

}  // namespace dht::wire
