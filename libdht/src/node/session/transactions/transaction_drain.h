// TransactionDrain: ends the transactions whose home this node serves, and lets no new one begin. Open ones are routed
// again, and decided ones are applied. A consistent export and the end of a join need a table without half a
// transaction.
//
// Thread rule: the strand.
#pragma once

#include <memory>

#include <dht/scheduler.h>

#include "node/session/table/partition_table.h"

namespace dht::node {

class TransactionDrain {
 public:
  TransactionDrain(PartitionTable& table, Scheduler& strand) noexcept : table_(table), strand_(strand) {}

  /// Calls `done` when all decisions are applied, perhaps inside this call. The drain ends by itself after `limit`;
  /// `done` then gets Errc::not_applied if it still waits.
  void begin(Duration limit, replica::DoneHandler done);
  void end();
  bool is_under_way() const noexcept { return end_timer_ != nullptr; }

 private:
  void answer_when_applied();

  PartitionTable& table_;
  Scheduler& strand_;
  replica::DoneHandler waiting_;
  std::unique_ptr<Scheduler::Timer> end_timer_;
  std::unique_ptr<Scheduler::Timer> look_timer_;
};

}  // namespace dht::node
