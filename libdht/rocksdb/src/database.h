// Database: one open RocksDB database. It counts the writes, and knows how many of them are synced.
//
// Thread rule: may be used from any thread. Only one thread at a time may call `sync`.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <dht/log.h>
#include <dht/rocksdb.h>

#include "disk_reserve.h"
#include "failure.h"
#include "layout.h"
#include "sync_number_file.h"
#include "tuning.h"

namespace dht::rocks {

/// Where a read may look for an entry.
enum class ReadScope : unsigned char {
  memory,  ///< only in the newest writes and the cache: never waits for the disk
  disk,
};

class Database {
 public:
  /// Throws OpenError.
  Database(const RocksdbOptions& options, const Tuning& tuning);
  /// Syncs all writes, unless the storage has failed.
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  StorageFailure& failure() noexcept { return failure_; }
  DiskReserve& reserve() noexcept { return reserve_; }
  const DiskReserve& reserve() const noexcept { return reserve_; }
  rocksdb::DB& rocks() noexcept { return *rocks_; }
  bool syncs_answers() const noexcept { return sync_answers_; }
  /// Returns all partitions that have entries or a state. Throws OpenError if the database is damaged.
  std::map<StoredPartitionId, StoredPartitionState> read_partitions();

  /// Reads the value of `key`. Returns NotFound if the key does not exist. Returns Incomplete if `reach` is `memory`
  /// and the read needs the disk, or if no file descriptor is free. All other errors are already reported to
  /// `failure()`.
  rocksdb::Status read(std::string_view key, ReadScope reach, rocksdb::PinnableSlice& value);
  /// Reports to `failure()` that an entry on disk is malformed.
  void malformed_entry();
  /// Writes without waiting. Returns Incomplete if nothing was written, because writes must wait for compaction or for
  /// file descriptors. Other errors are as in `read`.
  rocksdb::Status write(rocksdb::WriteBatch& batch);
  /// If file descriptors were missing since the last call, lets RocksDB write again, which waits for the disk, and
  /// returns true. Otherwise returns false.
  bool resume();
  /// If `error` only means that no file descriptor is free, logs this and returns Incomplete. Reports any other error
  /// to `failure()`. `what` is as in StorageFailure::fail.
  rocksdb::Status handle_error(rocksdb::Status error, std::string_view what);

  /// Makes all finished writes durable. Returns false if the storage has failed.
  bool sync();
  /// The number of the last finished write. The first write has number one.
  std::uint64_t written() const noexcept { return written_.load(std::memory_order_acquire); }
  /// The number of finished writes that have deleted something.
  std::uint64_t deletions() const noexcept { return deletions_.load(std::memory_order_relaxed); }
  /// All writes up to this number are durable.
  std::uint64_t synced() const noexcept { return synced_.load(std::memory_order_acquire); }

 private:
  using Clock = std::chrono::steady_clock;

  void open(const RocksdbOptions& options, const Tuning& tuning);
  void log_missing_descriptors(const rocksdb::Status& error);

  const std::string directory_;
  const bool sync_answers_;
  const LogSink log_;
  DurationHistogram* const sync_durations_;
  StorageFailure failure_;
  DiskReserve reserve_;
  const std::unique_ptr<rocksdb::Env> files_;
  std::unique_ptr<rocksdb::DB> rocks_;
  std::optional<SyncNumberFile> sync_file_;
  std::uint64_t mark_ = 0;
  std::atomic<std::uint64_t> written_ = 0;
  std::atomic<std::uint64_t> synced_ = 0;
  std::atomic<bool> must_resume_ = false;  ///< file descriptors were missing since the last `resume`
  std::atomic<Clock::rep> log_again_at_ = Clock::time_point::min().time_since_epoch().count();
  std::atomic<std::uint64_t> deletions_ = 0;
};

}  // namespace dht::rocks
