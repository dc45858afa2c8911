// LogProgress: how many batches of a durable storage are written to its log, and how many of these are synced.
// RocksDB's storage and the simulated disk both use it.
//
// Thread rule: may be used from any thread. Only one sync runs at a time.
#pragma once

#include <atomic>
#include <cstdint>

namespace dht::storage {

/// Batches are numbered from one, in the order of the log.
using BatchNumber = std::uint64_t;

class LogProgress {
 public:
  BatchNumber written() const noexcept { return written_.load(std::memory_order_acquire); }
  /// All batches up to this number are durable.
  BatchNumber synced() const noexcept { return synced_.load(std::memory_order_acquire); }

  void note_write() noexcept { written_.fetch_add(1, std::memory_order_acq_rel); }
  void begin_sync() noexcept;
  /// Call this only if the sync has succeeded.
  void end_sync() noexcept;

 private:
  std::atomic<BatchNumber> written_ = 0;
  std::atomic<BatchNumber> synced_ = 0;
  BatchNumber syncing_ = 0;  ///< the last batch that the running sync covers
};

}  // namespace dht::storage
