// Ingester: what the staged copies of all partitions share. It limits their files and memory, and passes their files to
// RocksDB.
//
// Thread rule: may be used from any thread. Only its own threads may call the functions that wait for the disk.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>

#include <rocksdb/options.h>

#include "database.h"
#include "thread_pool.h"
#include "upkeep/disk_meter.h"

namespace dht::rocks {

class Ingester {
 public:
  Ingester(Database& database, DiskMeter& meter) : database_(database), meter_(meter) {}

  ThreadPool& threads() noexcept { return threads_; }
  /// A staged file ends at this size, because it must be written again if RocksDB refuses it.
  std::uint64_t segment_bytes() const noexcept;
  /// False if copies must go through the log now.
  bool can_stage() const noexcept;

  /// Returns false if RocksDB refuses the file, if the storage has failed, or unless `is_open`. Waits for the disk.
  bool ingest(StoredPartitionId partition, const std::string& path, Function<bool()> is_open);
  /// A drop must wait while this is true, or the entries of a closed partition could outlast it.
  bool is_ingesting(StoredPartitionId partition) const;
  /// Refused files are written through the log one at a time, because each takes its space twice meanwhile.
  std::mutex& fallback_mutex() noexcept { return fallback_mutex_; }

 private:
  friend class StagedCopy;

  rocksdb::Status try_ingest(StoredPartitionId partition, const std::string& path, Function<bool()>& is_open);
  /// Refused files queue for the log while their learners are silent. So after a refusal, one file tries alone.
  int most_open_files() const noexcept { return was_refused_ ? 1 : database_.most_staged_files(); }

  Database& database_;
  DiskMeter& meter_;
  const rocksdb::Options options_ = database_.rocks().GetOptions();
  std::atomic<int> open_files_ = 0;
  std::atomic<std::uint64_t> last_file_number_ = 0;
  std::atomic<std::uint64_t> held_bytes_ = 0;
  std::atomic<bool> is_unsupported_ = false;  ///< the file system lacks hard links, or RocksDB is too old
  std::atomic<bool> was_refused_ = false;     ///< the last file
  std::mutex fallback_mutex_;
  mutable std::mutex mutex_;
  std::multiset<StoredPartitionId> ingesting_;
  ThreadPool threads_{"dht-stage", 4};
};

}  // namespace dht::rocks
