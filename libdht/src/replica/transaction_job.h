// Replica::TransactionJob: a transaction that a replica carries out.
//
// Thread rule: guarded by the replica's lock.
#pragma once

#include <cstddef>
#include <span>
#include <string_view>

#include <dht/transaction.h>

#include "base/transaction_run.h"
#include "replica/replica.h"

namespace dht::replica {

struct Replica::TransactionJob {
  TransactionJob(std::span<const TransactionStep> steps, const OperationTime& at) : run(steps), time(at) {}

  base::TransactionRun run;
  OperationTime time;
  std::size_t next = 0;  ///< index of the key whose entry is read next

  /// What the transaction occupies in the queue. A transaction on several keys needs the whole partition: otherwise two
  /// of them could wait for each other.
  std::string_view scope() const noexcept { return run.keys().size() == 1 ? run.keys().front().key : kWholePartition; }
  bool is_read() const noexcept { return next == run.keys().size() || run.has_read_too_much(); }
  void take(StorageReadResult read) noexcept { run.set_entry(next++, std::move(read.entry)); }
};

}  // namespace dht::replica
