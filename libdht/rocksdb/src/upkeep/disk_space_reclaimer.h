// DiskSpaceReclaimer: frees the disk space of deleted entries and dropped partitions.
//
// A deletion only writes a marker. The space is freed when a compaction brings the marker to the entry, and without
// further writes RocksDB never starts one. So the reclaimer counts what is deleted, and compacts the database when
// `ReclaimPolicy` says so. It always compacts all keys at once: the newest files span all partitions, so each
// compaction of a part would write nearly everything again. RocksDB could also delete the files of a range directly,
// but then entries that were deleted or overwritten could appear again.
//
// If a compaction does not fit, the reclaimer suspends RocksDB's compactions until a StepwiseCompaction succeeds.
// After damage it never resumes the compactions, because each one that reads the damaged block would fail.
//
// Thread rule: may be used from any thread. Only the thread that uses the MutableOptions may call `check`.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <optional>

#include <dht/storage.h>

#include "database.h"
#include "reclaim_policy.h"
#include "thread_pool.h"
#include "upkeep/disk_meter.h"
#include "upkeep/mutable_options.h"

namespace dht::rocks {

class DiskSpaceReclaimer {
 public:
  /// `stored` is the sum of all partitions in the database.
  DiskSpaceReclaimer(Database& database, const DiskMeter& meter, MutableOptions& options, const ReclaimLimits& limits,
                     const StorageStatistics& stored);
  /// Cancels a running compaction.
  ~DiskSpaceReclaimer();
  DiskSpaceReclaimer(const DiskSpaceReclaimer&) = delete;
  DiskSpaceReclaimer& operator=(const DiskSpaceReclaimer&) = delete;

  /// Call this with a partition's statistics before and after each write.
  void note_write(const StorageStatistics& before, const StorageStatistics& after,
                  const StorageStatistics& overwritten) noexcept;
  /// About the space that all entries take on disk, if they do not compress.
  std::uint64_t live_bytes() const noexcept { return live_bytes_; }
  /// Begins a compaction if one is due, and adjusts the rate of a running one. Call this regularly.
  void check();

 private:
  enum class Result : unsigned char { complete, partial, failed };

  void compact(ReclaimPolicy::Reason reason, const SpaceUsage& usage);
  Result compact_all();
  Result compact_stepwise();
  bool lacks_compaction_room(const DiskUsage& disk);
  SpaceUsage space_usage() const;

  Database& database_;
  const DiskMeter& meter_;
  MutableOptions& options_;
  const std::uint64_t bytes_per_s_;
  std::atomic<std::uint64_t> live_bytes_;
  std::atomic<std::uint64_t> deleted_bytes_;
  std::atomic<std::uint64_t> overwritten_bytes_ = 0;
  std::mutex mutex_;
  ReclaimPolicy policy_;
  std::optional<ReclaimPolicy::Reason> running_;
  bool needs_steps_ = false;
  std::atomic<bool> is_cancelled_ = false;  ///< must not be cleared while a compaction runs
  ThreadPool thread_{"dht-reclaim", 1};
};

}  // namespace dht::rocks
