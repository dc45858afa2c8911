// Encodes and decodes a node's record as tagged fields. The cluster map and control messages contain such records.
//
// Thread rule: pure functions.
#pragma once

#include <dht/cluster_map.h>

#include "codec/tagged.h"

namespace dht::wire {

TaggedWriter write(const NodeRecord& node);
/// False if the bytes are malformed.
bool read(TaggedReader r, NodeRecord& node);
/// Reads the current field as the next element of `nodes`. The reader fails unless the ids are in ascending order.
void append_in_order(TaggedReader& r, std::vector<NodeRecord>& nodes);

}  // namespace dht::wire
