// OpenBatch: collects the changes of all partitions, so that one write of RocksDB serves many calls of `apply`. A batch
// has one record for each partition, however often the partition has changed.
//
// Batches are numbered from one, and written in this order. A batch is atomic, so after a crash each partition has the
// effects of its first N calls. RocksDB does not show the changes of the open batch: call `write_up_to` before a read.
//
// Thread rule: may be used from any thread. `add` never waits for RocksDB.
#pragma once

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/write_batch.h>

#include "database.h"

namespace dht::rocks {

enum class WriteOutcome : unsigned char {
  done,
  must_wait,  ///< RocksDB takes no writes until a flush or a compaction has ended
  failed,     ///< the whole storage has failed
};

/// The pause after `WriteOutcome::must_wait`.
inline constexpr std::chrono::milliseconds kTryWriteAgainAfter{2};
/// Writes of this size or more run on the writer's thread. RocksDB copies the bytes several times. On the owner's
/// thread this would delay the node's heartbeats.
inline constexpr std::size_t kLongWriteBytes = std::size_t{1024} * 1024;

/// Add the deletion of all entries of a partition to `batch`, and that of the keys of their expiries.
void delete_entries(rocksdb::WriteBatch& batch, StoredPartitionId partition);
void delete_expiries(rocksdb::WriteBatch& batch, StoredPartitionId partition);

class OpenBatch {
 public:
  using Number = std::uint64_t;
  /// Where the newest record of a partition is.
  struct Place {
    Number batch = 0;
    std::size_t record = kNoRecord;
  };

  /// `make_room` writes a batch that has `full_bytes`.
  OpenBatch(Database& database, std::size_t full_bytes) : database_(database), full_bytes_(full_bytes) {}
  /// Writes the rest, if RocksDB takes it.
  ~OpenBatch() { write_all(); }
  OpenBatch(const OpenBatch&) = delete;
  OpenBatch& operator=(const OpenBatch&) = delete;

  /// Lets `fill` add changes to a rocksdb::WriteBatch, and sets the partition's record. An empty `record` deletes it.
  /// Updates `place`. After an exception nothing has changed.
  template <typename Fill>
  void add(StoredPartitionId partition, std::string record, Place& place, Fill fill) {
    const std::lock_guard lock(mutex_);
    if (open_.records.size() == open_.records.capacity()) open_.records.reserve(2 * open_.records.size() + 1);
    open_.changes.SetSavePoint();
    try {
      fill(open_.changes);
    } catch (...) {
      open_.changes.RollbackToSavePoint();
      throw;
    }
    open_.changes.PopSavePoint();
    if (place.batch != open_number_ || place.record == kNoRecord) {
      place = {open_number_, open_.records.size()};
      open_.records.emplace_back(partition, std::string());
    }
    open_.records[place.record].second = std::move(record);
    open_bytes_.store(open_.changes.GetDataSize(), std::memory_order_relaxed);
    newest_.store(open_number_, std::memory_order_release);
  }

  /// The number of the newest batch that has changes.
  Number newest() const noexcept { return newest_.load(std::memory_order_acquire); }
  bool is_written(Number batch) const noexcept { return batch <= database_.written(); }
  /// Passes all batches up to `batch` to RocksDB.
  WriteOutcome write_up_to(Number batch, SyncNumber number = SyncNumber::omit) noexcept;
  WriteOutcome write_all(SyncNumber number = SyncNumber::omit) noexcept { return write_up_to(newest(), number); }
  /// Like `write_up_to`, for an event loop. Returns `must_wait` if another thread writes or ingests, or if the batch is
  /// long.
  WriteOutcome write_if_quick(Number batch) noexcept;
  bool is_full() const noexcept { return open_bytes_.load(std::memory_order_relaxed) >= full_bytes_; }
  /// An event loop calls this before `add`, and adds nothing unless the result is `done`. This bounds the memory.
  WriteOutcome make_room() noexcept { return is_full() ? write_if_quick(newest()) : WriteOutcome::done; }
  /// About the size of the changes that RocksDB does not have yet. Waits for a write that is running.
  std::size_t unwritten_bytes();

 private:
  static constexpr std::size_t kNoRecord = SIZE_MAX;

  struct Batch {
    rocksdb::WriteBatch changes;
    std::vector<std::pair<StoredPartitionId, std::string>> records;
  };

  WriteOutcome write_locked(Number batch, SyncNumber number) noexcept;
  WriteOutcome write_next(SyncNumber number);

  Database& database_;
  const std::size_t full_bytes_;
  std::atomic<std::size_t> open_bytes_ = 0;
  std::atomic<Number> newest_ = 0;

  std::mutex writing_mutex_;  ///< guards `sealed_`; taken before `mutex_`
  Batch sealed_;              ///< the batch before the open one, until RocksDB has taken it

  std::mutex mutex_;  ///< guards `open_` and `open_number_`
  Batch open_;
  Number open_number_ = 1;
};

}  // namespace dht::rocks
