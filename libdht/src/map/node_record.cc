#include "map/node_record.h"

namespace dht::wire {

void visit_fields(FieldVisitor visit, NodeRecord& node) {
  visit({
      {1, node.id, kAlways},
      {2, node.name, kAlways},
      {3, node.address.host, kAlways},
      {4, node.address.port, kAlways},
      {5, node.state, kAlways, EnumUpTo<NodeState::down>{}},
      {6, node.is_durable},
      {7, node.metadata},
      {8, node.zone},
  });
  if (!visit.is_reading()) return;
  if (node.metadata.size() > kMaxMetadataBytes || (!node.zone.empty() && !is_valid_name(node.zone))) visit.fail();
}

void append_in_order(TaggedReader& r, std::vector<NodeRecord>& nodes) {
  NodeRecord node;
  // An empty record has id 0, so it fails here, and a flood of empty records takes no memory.
  if (!read_fields(r.bytes(), node) || node.id <= (nodes.empty() ? NodeId{} : nodes.back().id)) return r.fail();
  nodes.push_back(std::move(node));
}

}  // namespace dht::wire
