// Encodes and decodes a partition's record as varints; see libdht/doc/internals/wire_format.md. On the wire a node is
// written as its index in the map. For a digest it is written as its id.
//
// Thread rule: pure functions.
#pragma once

#include <string>
#include <string_view>

#include <dht/cluster_map.h>

#include "base/varint.h"

namespace dht::wire {

/// Appends the record to `out`. `number_of` returns the number that stands for a node.
template <typename NumberOf>
void append_record(std::string& out, const PartitionRecord& record, NumberOf number_of) {
  append_varint(out, record.epoch);
  append_varint(out, record.epoch - record.primary_term);
  append_varint(out, record.primary_term - record.empty_from);
  append_varint(out, record.floor);
  append_varint(out, number_of(record.primary));
  append_varint(out, record.backups.size());
  for (const NodeId backup : record.backups)
    append_varint(out, number_of(backup));
  append_varint(out, record.learners.size());
  for (const LearnerRecord& learner : record.learners) {
    append_varint(out, number_of(learner.node));
    append_varint(out, learner.since);
    append_varint(out, learner.has_old_copy ? 1 : 0);
  }
}

/// Removes one record from the front of `bytes`. Returns false if the bytes are malformed. Reserves memory for a list
/// only if enough bytes are left for the list.
bool take_record(std::string_view& bytes, const SharedList<NodeRecord>& nodes, PartitionRecord& record);

}  // namespace dht::wire
