// DiskSpaceReclaimer: frees the disk space of deleted entries and dropped partitions.
//
// A deletion only writes a marker. The space is freed when a compaction brings the marker to the entry, and without
// further writes RocksDB never starts one. So the reclaimer counts what is deleted, and compacts the database when
// `ReclaimPolicy` says so. Only partitions with files of their own, or with many tombstones, are compacted alone.
// RocksDB could also delete the files of a range directly, but then deleted or overwritten entries could appear again.
//
// If a compaction does not fit, the reclaimer suspends RocksDB's compactions until a StepwiseCompaction succeeds.
// After damage it never resumes the compactions, because each one that reads the damaged block would fail.
//
// Thread rule: may be used from any thread. Only the thread that uses the MutableOptions may call `check`.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <vector>

#include <dht/storage.h>

#include "database.h"
#include "reclaim_policy.h"
#include "thread_pool.h"
#include "upkeep/disk_meter.h"
#include "upkeep/mutable_options.h"

namespace dht::rocks {

class DiskSpaceReclaimer {
 public:
  /// `stored` has all partitions in the database.
  DiskSpaceReclaimer(Database& database, const DiskMeter& meter, MutableOptions& options, const ReclaimLimits& limits,
                     const std::map<StoredPartitionId, StoredPartitionState>& stored);
  /// Cancels a running compaction.
  ~DiskSpaceReclaimer();
  DiskSpaceReclaimer(const DiskSpaceReclaimer&) = delete;
  DiskSpaceReclaimer& operator=(const DiskSpaceReclaimer&) = delete;

  /// Call this with a partition's statistics before and after each write.
  void note_write(const StorageStatistics& before, const StorageStatistics& after,
                  const StorageStatistics& overwritten) noexcept;
  /// Call this instead after a drop. `batch` has its deleted range.
  void note_drop(StoredPartitionId partition, const StorageStatistics& before, OpenBatch::Number batch);
  /// Call this when an empty partition gets entries. Its drop is then left to a compaction of the whole database,
  /// because each compaction of a partition with new writes rewrites the first levels.
  void note_return(StoredPartitionId partition) noexcept;
  /// Call this after a scan that has skipped more tombstones than it has found entries.
  void note_tombstones(StoredPartitionId partition, const StorageStatistics& stored, std::uint64_t skipped);
  /// True while the deleted range of a drop awaits its compaction.
  bool has_dropped(StoredPartitionId partition) const;
  /// The number of partitions with entries.
  std::uint64_t partitions() const noexcept { return partitions_; }
  /// About the space that all entries take on disk, if they do not compress.
  std::uint64_t live_bytes() const noexcept { return live_bytes_; }
  /// Begins a compaction if one is due, and adjusts the rate of a running one. Call this regularly.
  void check();

 private:
  enum class Result : unsigned char { complete, partial, failed };

  /// What a compaction of one partition would remove.
  struct Garbage {
    std::uint64_t dropped_bytes = 0;
    OpenBatch::Number dropped_in = 0;
    std::uint64_t skipped_bytes = 0;  ///< see SpaceUsage
    std::uint64_t live_bytes = 0;

    bool slows_scans() const noexcept { return skipped_bytes > live_bytes; }
  };
  using GarbageMap = std::map<StoredPartitionId, Garbage>;

  void compact(ReclaimPolicy::Reason reason, const SpaceUsage& usage, GarbageMap garbage);
  Result compact_ranges(ReclaimPolicy::Reason reason, const std::vector<StoredPartitionId>& partitions);
  std::vector<StoredPartitionId> choose_partitions(ReclaimPolicy::Reason reason, const SpaceUsage& usage,
                                                   const GarbageMap& garbage) const;
  /// Leaves out the partitions whose drop RocksDB does not have yet.
  GarbageMap written_garbage() const;
  /// Returns the dropped bytes of `compacted`.
  std::uint64_t forget(const GarbageMap& compacted);
  Result compact_stepwise();
  bool lacks_compaction_room(const DiskUsage& disk);
  SpaceUsage space_usage(const GarbageMap& garbage) const;

  Database& database_;
  const DiskMeter& meter_;
  MutableOptions& options_;
  const ReclaimLimits limits_;
  std::atomic<std::uint64_t> live_bytes_ = 0;
  std::atomic<std::uint64_t> partitions_ = 0;
  std::atomic<std::uint64_t> deleted_bytes_ = 0;
  std::atomic<std::uint64_t> overwritten_bytes_ = 0;
  mutable std::mutex garbage_mutex_;  ///< event loops take it, so it is never held during a call of RocksDB
  GarbageMap garbage_;
  std::mutex mutex_;
  ReclaimPolicy policy_;
  std::optional<ReclaimPolicy::Reason> running_;
  bool needs_steps_ = false;
  std::atomic<bool> is_cancelled_ = false;  ///< must not be cleared while a compaction runs
  ThreadPool thread_{"dht-reclaim", 1};
};

}  // namespace dht::rocks
