// Evictor: eviction. In a cluster with WhenFull::evict each full member reports what fraction of its entries must be
// checked. Each primary checks this fraction of the entries that the member has a copy of, and evicts what nobody has
// read since the last check (CLOCK). So an entry stays equally long at every primary if nobody reads it.
//
// One CLOCK hand moves through all partitions of which this node is the primary. There is no quota of bytes to free per
// partition, because a partition may have only entries that are in use.
//
// Thread rule: on the strand.
#pragma once

#include <optional>

#include "node/session/partition_table.h"

namespace dht::node {

class Evictor {
 public:
  explicit Evictor(PartitionTable& table) : table_(table), parts_(table.parts()) {}

  /// Checks a part of the entries. Returns false if no member must evict.
  bool evict(Instant now);

 private:
  PartitionTable& table_;
  const SessionParts& parts_;
  PartitionId hand_ = 0;
  double bytes_to_check_ = 0;             ///< negative if `evict` has checked too much
  std::optional<Instant> last_eviction_;  ///< the last call of `evict`, while members must evict
};

}  // namespace dht::node
