#include "upkeep/disk_space_reclaimer.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <string>

#include "upkeep/partition_compaction.h"
#include "upkeep/stepwise_compaction.h"

namespace dht::rocks {
namespace {

/// From so many files on level 0, ordinary compaction is urgent: writes stop at 24. It waits behind the reclaimer's
/// compaction, so that one must hurry.
constexpr std::uint64_t kUrgentLevel0Files = 8;
/// From so many new files on level 0, a stepwise compaction gives way to RocksDB's, unless the disk is full.
constexpr std::uint64_t kMostNewLevel0Files = 16;
/// A step cannot be cancelled, so it must be short.
constexpr std::uint64_t kLargestStepBytes = std::uint64_t{256} << 20;
constexpr std::chrono::milliseconds kCompactionPoll{20};
/// A compaction rewrites about so many bytes in the time in which a scan skips one deleted entry.
constexpr std::uint64_t kBytesPerTombstone = 128;
/// A compaction of everything may cost so many times what the tombstones have cost, because it certainly removes them.
constexpr std::uint64_t kWholeCompactionFactor = 4;

/// About the space that the entries take on disk, if they do not compress.
std::uint64_t disk_bytes(const StorageStatistics& statistics) noexcept {
  constexpr std::uint64_t kOverheadBytes = 64;
  return statistics.bytes + kOverheadBytes * statistics.entries;
}

/// Estimates what earlier processes have deleted without freeing its space.
std::uint64_t excess_bytes(rocksdb::DB& database, std::uint64_t live_bytes) {
  std::uint64_t file_bytes = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kLiveSstFilesSize, &file_bytes);
  const std::uint64_t usual_bytes = live_bytes + live_bytes / 8;  // the upper levels hold overwritten entries
  return file_bytes - std::min(file_bytes, usual_bytes);
}

std::uint64_t level0_files(rocksdb::DB& database) {
  std::string files;
  return database.GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files) ? std::stoull(files) : 0;
}

/// True if a compaction of level 0 is due, and would rewrite more than `bytes`. Under steady writes RocksDB lets the
/// next level grow far beyond its size.
bool level0_compaction_exceeds(rocksdb::DB& database, std::uint64_t bytes) {
  std::uint64_t pending_bytes = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &pending_bytes);
  if (pending_bytes <= bytes) return false;
  std::uint64_t next_level = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kBaseLevel, &next_level);
  rocksdb::ColumnFamilyMetaData family;
  database.GetColumnFamilyMetaData(&family);
  return family.levels[0].size + family.levels[next_level].size > bytes;
}

}  // namespace

DiskSpaceReclaimer::DiskSpaceReclaimer(Database& database, const DiskMeter& meter, MutableOptions& options,
                                       const ReclaimLimits& limits,
                                       const std::map<StoredPartitionId, StoredPartitionState>& stored)
    : database_(database), meter_(meter), options_(options), limits_(limits), policy_(limits) {
  for (const auto& [name, record] : stored)
    note_write({}, record.statistics, {});
  deleted_bytes_ = excess_bytes(database.rocks(), live_bytes_);
}

DiskSpaceReclaimer::~DiskSpaceReclaimer() {
  is_cancelled_ = true;
  database_.compaction_writes().set_limit(0);
}

void DiskSpaceReclaimer::note_write(const StorageStatistics& before, const StorageStatistics& after,
                                    const StorageStatistics& overwritten) noexcept {
  if (overwritten.entries != 0) overwritten_bytes_.fetch_add(disk_bytes(overwritten), std::memory_order_relaxed);
  const std::uint64_t old_bytes = disk_bytes(before);
  const std::uint64_t new_bytes = disk_bytes(after);
  if (new_bytes == old_bytes) return;
  live_bytes_.fetch_add(new_bytes - old_bytes, std::memory_order_relaxed);  // wraps around to subtract
  if (before.entries == 0) ++partitions_;
  if (after.entries == 0) --partitions_;
  // Overwrites do not count here: as they go on, ordinary compaction frees their space.
  if (after.entries < before.entries && new_bytes < old_bytes)
    deleted_bytes_.fetch_add(old_bytes - new_bytes, std::memory_order_relaxed);
}

void DiskSpaceReclaimer::note_drop(StoredPartitionId partition, const StorageStatistics& before,
                                   OpenBatch::Number batch) {
  if (before.entries == 0) return;
  note_write(before, {}, {});
  const std::lock_guard lock(garbage_mutex_);
  garbage_[partition] = {.dropped_bytes = disk_bytes(before), .dropped_in = batch};
}

void DiskSpaceReclaimer::note_return(StoredPartitionId partition) noexcept {
  const std::lock_guard lock(garbage_mutex_);
  if (const auto found = garbage_.find(partition); found != garbage_.end()) found->second.dropped_bytes = 0;
}

void DiskSpaceReclaimer::note_tombstones(StoredPartitionId partition, const StorageStatistics& stored,
                                         std::uint64_t skipped) {
  const std::lock_guard lock(garbage_mutex_);
  Garbage& garbage = garbage_[partition];
  garbage.skipped_bytes += skipped * kBytesPerTombstone;
  garbage.live_bytes = disk_bytes(stored);
}

bool DiskSpaceReclaimer::has_dropped(StoredPartitionId partition) const {
  const std::lock_guard lock(garbage_mutex_);
  const auto found = garbage_.find(partition);
  return found != garbage_.end() && found->second.dropped_bytes != 0;
}

DiskSpaceReclaimer::GarbageMap DiskSpaceReclaimer::written_garbage() const {
  const std::lock_guard lock(garbage_mutex_);
  GarbageMap written = garbage_;
  std::erase_if(written, [this](const auto& item) { return item.second.dropped_in > database_.written(); });
  return written;
}

std::uint64_t DiskSpaceReclaimer::forget(const GarbageMap& compacted) {
  const std::lock_guard lock(garbage_mutex_);
  std::uint64_t dropped_bytes = 0;
  for (const auto& [partition, removed] : compacted) {
    const auto present = garbage_.find(partition);
    if (present->second.dropped_in != removed.dropped_in) continue;  // dropped again meanwhile
    dropped_bytes += present->second.dropped_bytes;
    garbage_.erase(present);
  }
  return dropped_bytes;
}

SpaceUsage DiskSpaceReclaimer::space_usage(const GarbageMap& garbage) const {
  Garbage sum;
  for (const auto& [partition, its] : garbage) {
    sum.dropped_bytes += its.dropped_bytes;
    if (its.slows_scans()) sum.skipped_bytes += its.skipped_bytes;
  }
  const DiskUsage disk = meter_.usage().value_or(DiskUsage{});
  return {.live_bytes = live_bytes_,
          .deleted_bytes = deleted_bytes_,
          .overwritten_bytes = overwritten_bytes_,
          .room_bytes = saturating_sub(meter_.levels().capacity_bytes, disk.used_bytes),
          .is_disk_full = meter_.is_full(),
          .is_nearly_full = disk.used_bytes > disk.put_level_bytes / 5 * 4 &&
                            deleted_bytes_ >= saturating_sub(disk.put_level_bytes, disk.used_bytes) / 2,
          .needs_steps = needs_steps_,
          .dropped_bytes = database_.file_boundaries().splits_partitions() ? sum.dropped_bytes : 0,
          .skipped_bytes = sum.skipped_bytes};
}

bool DiskSpaceReclaimer::lacks_compaction_room(const DiskUsage& disk) {
  const DiskLevels levels = meter_.levels();
  const std::uint64_t free = saturating_sub(levels.capacity_bytes, levels.reserve_bytes + disk.used_bytes);
  // A third is for the writes that arrive meanwhile.
  return database_.compaction_writes().take_lack_of_space() ||
         level0_compaction_exceeds(database_.rocks(), free / 3 * 2);
}

void DiskSpaceReclaimer::check() {
  using Reason = ReclaimPolicy::Reason;
  const std::lock_guard lock(mutex_);
  if (database_.failure().failed()) return;
  if (database_.damage().is_found()) {
    is_cancelled_ = true;
    options_.suspend_compactions(true);
    return;
  }
  const std::optional<DiskUsage> disk = meter_.usage();
  if (disk && !needs_steps_) needs_steps_ = lacks_compaction_room(*disk);
  const GarbageMap garbage = written_garbage();
  const SpaceUsage usage = space_usage(garbage);
  const bool was_running = running_.has_value();
  if (!was_running) running_ = policy_.check(usage, ReclaimPolicy::Clock::now());
  if (!was_running && running_ && disk && disk->used_bytes > disk->most_bytes) {
    running_ = Reason::no_space;
    needs_steps_ = true;
  }
  options_.suspend_compactions(needs_steps_);
  if (!running_) return;
  const bool is_tight = usage.is_disk_full || usage.is_nearly_full;
  const bool must_hurry = is_tight || needs_steps_ || level0_files(database_.rocks()) >= kUrgentLevel0Files;
  database_.compaction_writes().set_limit(must_hurry ? 0 : limits_.bytes_per_s);
  if (!was_running) {
    is_cancelled_ = false;
    thread_.submit([this, reason = *running_, usage, garbage] { compact(reason, usage, garbage); });
  } else if (needs_steps_ ? running_ != Reason::no_space : running_ == Reason::disk_full && !is_tight) {
    is_cancelled_ = true;
  }
}

/// Returns no partition if the whole database must be compacted.
std::vector<StoredPartitionId> DiskSpaceReclaimer::choose_partitions(ReclaimPolicy::Reason reason,
                                                                     const SpaceUsage& usage,
                                                                     const GarbageMap& garbage) const {
  const bool frees_drops = reason == ReclaimPolicy::Reason::dropped;
  if (!frees_drops && reason != ReclaimPolicy::Reason::tombstones) return {};
  std::vector<StoredPartitionId> chosen;
  for (const auto& [partition, its] : garbage) {
    if (frees_drops ? its.dropped_bytes != 0 : its.slows_scans()) chosen.push_back(partition);
  }
  if (frees_drops) return chosen;
  if (kWholeCompactionFactor * usage.skipped_bytes > usage.live_bytes) return {};
  std::ranges::sort(chosen, std::greater(),
                    [&](const StoredPartitionId& one) { return garbage.at(one).skipped_bytes; });
  chosen.resize(std::clamp<std::size_t>(usage.skipped_bytes / limits_.first_levels_bytes, 1, chosen.size()));
  std::ranges::sort(chosen);
  return chosen;
}

void DiskSpaceReclaimer::compact(ReclaimPolicy::Reason reason, const SpaceUsage& usage, GarbageMap garbage) {
  const std::vector<StoredPartitionId> chosen = choose_partitions(reason, usage, garbage);
  const bool is_stepwise = reason == ReclaimPolicy::Reason::no_space;
  // Both fail if they are cancelled or find no disk space. RocksDB reports other errors to `BackgroundErrorListener`.
  const Result result = is_stepwise ? compact_stepwise() : compact_ranges(reason, chosen);
  const std::lock_guard lock(mutex_);
  if (result == Result::complete && !chosen.empty()) {
    std::erase_if(garbage, [&](const auto& item) { return !std::ranges::binary_search(chosen, item.first); });
    // A compaction of the whole database has also subtracted the drops that RocksDB did not have at its beginning.
    deleted_bytes_ -= std::min(forget(garbage), usage.deleted_bytes);
  } else if (result == Result::complete) {
    forget(garbage);
    deleted_bytes_ -= usage.deleted_bytes;
    overwritten_bytes_ -= usage.overwritten_bytes;
  }
  if (is_stepwise) {
    database_.compaction_writes().take_lack_of_space();
    needs_steps_ = result == Result::failed;
  }
  policy_.on_ended(reason, usage, result != Result::failed, ReclaimPolicy::Clock::now());
  running_.reset();
  database_.compaction_writes().set_limit(0);
}

DiskSpaceReclaimer::Result DiskSpaceReclaimer::compact_ranges(ReclaimPolicy::Reason reason,
                                                              const std::vector<StoredPartitionId>& partitions) {
  rocksdb::CompactRangeOptions options;
  options.exclusive_manual_compaction = false;
  options.max_subcompactions = 1;
  options.canceled = &is_cancelled_;
  // A file that overlaps no other one moves down as it is, with its tombstones.
  if (reason == ReclaimPolicy::Reason::tombstones)
    options.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForceOptimized;
  const auto is_due = [&](StoredPartitionId one) {
    return reason != ReclaimPolicy::Reason::dropped || has_dropped(one);
  };
  const bool is_done = partitions.empty() ? database_.rocks().CompactRange(options, nullptr, nullptr).ok()
                                          : compact_partitions(database_.rocks(), database_.file_boundaries(), options,
                                                               partitions, is_due);
  return is_done ? Result::complete : Result::failed;
}

DiskSpaceReclaimer::Result DiskSpaceReclaimer::compact_stepwise() {
  using Progress = StepwiseCompaction::Progress;
  const std::uint64_t live_bytes = live_bytes_;
  StepwiseCompaction compaction(database_.rocks(), database_.file_boundaries());
  for (std::uint64_t others = 1; others != 0 && thread_.pause(kCompactionPoll);)
    database_.rocks().GetIntProperty(rocksdb::DB::Properties::kNumRunningCompactions, &others);
  const auto must_give_way = [&] {
    if (!compaction.has_drained_level0()) return false;
    // After a mass deletion, the remaining steps would mostly rewrite deleted entries.
    if (live_bytes > kLargestStepBytes && live_bytes_ < live_bytes / 16) return true;
    return !meter_.is_full() && level0_files(database_.rocks()) >= kMostNewLevel0Files;
  };
  database_.compaction_writes().allow_reserve(true);
  Progress progress = Progress::advanced;
  while (progress == Progress::advanced && !is_cancelled_ && !must_give_way())
    progress = compaction.step(std::min(database_.reserve().compaction_room_bytes() / 2, kLargestStepBytes));
  if (progress == Progress::failed && live_bytes < database_.reserve().compaction_room_bytes())
    progress = compaction.finish_at_once();
  database_.compaction_writes().allow_reserve(false);
  if (progress == Progress::advanced) return Result::partial;
  return progress == Progress::done ? Result::complete : Result::failed;
}

}  // namespace dht::rocks
