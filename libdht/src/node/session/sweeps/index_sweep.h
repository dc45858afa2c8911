// IndexSweep: fills the indexes of replicas that were opened with entries, slowly, and logs what an operator should
// know about `NodeOptions::index_prefixes`.
//
// Thread rule: the strand.
#pragma once

#include <dht/log.h>

#include "node/session/table/partition_table.h"

namespace dht::node {

class IndexSweep {
 public:
  IndexSweep(PartitionTable& table, const LogSink& log) noexcept : table_(table), log_(log) {}

  bool has_work() const noexcept { return table_.indexes().unfilled != 0; }
  void run();

 private:
  void fill();

  PartitionTable& table_;
  const LogSink& log_;
  PartitionId hand_ = 0;
  bool has_warned_ = false;
};

}  // namespace dht::node
