// JournalSweep: ends the polls that have waited long enough, closes idle feeds, and keeps the journals of this node
// within their time and their budget.
//
// Thread rule: the strand.
#pragma once

#include <set>

#include "node/session/table/background_writes.h"
#include "node/session/table/partition_table.h"

namespace dht::node {

class JournalSweep {
 public:
  JournalSweep(PartitionTable& table, const BackgroundWrites& background_writes)
      : table_(table), background_writes_(background_writes) {}

  /// Call it at least once a second, and soon after the budget has become tight.
  void run(Instant now);

 private:
  void make_room(std::uint64_t now_ms);
  /// Returns false if the announcement must wait.
  bool announce_closed_feeds(PartitionId partition, Instant now);

  PartitionTable& table_;
  const BackgroundWrites& background_writes_;
  std::set<PartitionId> unannounced_;  ///< the partitions whose followers still have a feed that is closed
  Instant next_run_{};
};

}  // namespace dht::node
