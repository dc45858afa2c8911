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
  /// A staged file ends at this size, which bounds the pause if RocksDB refuses it.
  std::uint64_t segment_bytes() const noexcept;
  /// False if copies must go through the log now.
  bool can_stage() const noexcept;

  /// Call this before `ingest`, while the partition is known to be open.
  void announce(StoredPartitionId partition);
  /// True from `announce` until `ingest` returns. A drop must wait meanwhile, or the entries could outlast it.
  bool is_ingesting(StoredPartitionId partition) const;
  /// Returns false if RocksDB refuses the file, or if the storage has failed. Waits for the disk.
  bool ingest(StoredPartitionId partition, const std::string& path);
  /// Refused files are written through the log one at a time, because each takes its space twice meanwhile.
  std::mutex& fallback_mutex() noexcept { return fallback_mutex_; }

 private:
  friend class StagedCopy;

  rocksdb::Status ingest_after_compaction(const std::string& path);

  Database& database_;
  DiskMeter& meter_;
  const rocksdb::Options options_ = database_.rocks().GetOptions();
  std::atomic<int> open_files_ = 0;
  std::atomic<std::uint64_t> last_file_number_ = 0;
  std::atomic<std::uint64_t> held_bytes_ = 0;
  std::atomic<bool> lacks_hard_links_ = false;
  std::atomic<bool> was_refused_ = false;  ///< the last file
  std::mutex fallback_mutex_;
  mutable std::mutex mutex_;
  std::multiset<StoredPartitionId> ingesting_;
  ThreadPool threads_{"dht-stage", 4};
};

}  // namespace dht::rocks
