// DiskLog: the calls of `apply` and `drop` of all partitions that are not durable yet, in batches. Batches become
// durable in their order, and a crash loses only whole batches.
//
// Thread rule: one thread only.
#pragma once

#include <cstdint>
#include <deque>
#include <vector>

#include <dht/storage.h>

#include "storage/log_progress.h"

namespace dht::testing {

class DiskLog {
 public:
  /// Adds a call to the open batch, and returns the number of this batch.
  storage::BatchNumber add(const StoredPartitionId& partition);
  /// Writes the open batch, and opens the next. Returns false if the batch is empty.
  bool write();
  /// Makes the batches up to `batch` durable. Returns the partition of each of their calls.
  std::vector<StoredPartitionId> sync(storage::BatchNumber batch);
  /// Loses the open batch and some of the last written ones. Returns the partition of each lost call.
  std::vector<StoredPartitionId> lose_tail(std::uint64_t random);
  /// Forgets the calls, because their partitions are gone.
  void wipe() noexcept { calls_.clear(); }

  /// Zero if all calls are durable.
  storage::BatchNumber newest() const noexcept { return calls_.empty() ? 0 : calls_.back().batch; }
  storage::BatchNumber written() const noexcept { return written_; }
  storage::BatchNumber durable() const noexcept { return durable_; }

 private:
  struct Call {
    StoredPartitionId partition{};
    storage::BatchNumber batch = 0;
  };

  std::deque<Call> calls_;
  storage::BatchNumber written_ = 0;
  storage::BatchNumber durable_ = 0;
};

}  // namespace dht::testing
