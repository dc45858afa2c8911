// Encodes and decodes a node's record as tagged fields. The cluster map and control messages contain such records.
//
// Thread rule: pure functions.
#pragma once

#include <dht/cluster_map.h>

#include "codec/fields.h"

namespace dht::wire {

void visit_fields(FieldVisitor visit, NodeRecord& node);
/// Reads the current field as the next element of `nodes`. The reader fails unless the ids are in ascending order.
void append_in_order(TaggedReader& r, std::vector<NodeRecord>& nodes);

}  // namespace dht::wire
