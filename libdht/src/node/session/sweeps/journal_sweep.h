// JournalSweep: ends the polls that have waited long enough, closes idle feeds, and keeps the journals of this node
// within their time and their budget.
//
// Thread rule: the strand.
#pragma once

#include "node/session/table/partition_table.h"

namespace dht::node {

class JournalSweep {
 public:
  explicit JournalSweep(PartitionTable& table) : table_(table) {}

  /// Call it at least once a second, and soon after the budget has become tight.
  void run(Instant now);

 private:
  void make_room(std::uint64_t now_ms);

  PartitionTable& table_;
  Instant next_run_{};
};

}  // namespace dht::node
