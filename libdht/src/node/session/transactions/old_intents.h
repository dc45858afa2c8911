// Lists the old intents of the partitions of which this node is the primary.
//
// Thread rule: may be called from any thread that holds no lock of a slot.
#pragma once

#include <vector>

#include "base/old_intent.h"
#include "node/session/table/partition_table.h"

namespace dht::node {

/// Locks each slot in turn.
std::vector<base::OldIntent> list_old_intents(const PartitionTable& table, Instant now);

}  // namespace dht::node
