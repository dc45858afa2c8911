// ReclaimPolicy: decides when a compaction is worth its writes.
//
// A compaction of the whole database writes the live entries about once, and frees the space of all deleted ones. It is
// due:
// - when as much was deleted as is left. However long the deletions go on, these compactions together write no more
//   than was deleted.
// - when a tenth of that was deleted and the deletions have nearly ended, as after a join. A long pause follows, so
//   these compactions run for at most a tenth of the time.
// - when the disk is nearly full and a hundredth was deleted, because a repair may wait for the space.
// - when the disk is full, and anything was deleted or a hundredth was overwritten.
// - when a compaction of RocksDB does not fit on the disk.
//
// Dropped partitions with files of their own are compacted alone. That rewrites only the upper levels, so it needs no
// long pause. Tombstones are compacted when scans have spent about as much time on them as the compaction takes.
//
// Thread rule: use an object from one thread at a time. Pure.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

namespace dht::rocks {

struct ReclaimLimits {
  /// How long the deletions must have paused. Other waits are multiples of this time.
  std::chrono::milliseconds quiet_time{5000};
  /// Less space than this is freed only by RocksDB's ordinary compaction, unless the disk is full.
  std::uint64_t min_bytes = std::uint64_t{8} << 20;
  /// The rate at which the compaction writes.
  std::uint64_t bytes_per_s = std::uint64_t{32} << 20;
  /// About what a compaction of any partition rewrites on the first levels.
  std::uint64_t first_levels_bytes = std::uint64_t{256} << 20;
};

struct SpaceUsage {
  std::uint64_t live_bytes = 0;
  std::uint64_t deleted_bytes = 0;      ///< since the beginning of the last compaction that has succeeded
  std::uint64_t overwritten_bytes = 0;  ///< likewise
  std::uint64_t room_bytes = 0;         ///< the disk's capacity less the used bytes
  bool is_disk_full = false;
  bool is_nearly_full = false;      ///< little room is left, and the deleted bytes would add much to it
  bool needs_steps = false;         ///< RocksDB's compactions are suspended until a stepwise one succeeds
  std::uint64_t dropped_bytes = 0;  ///< the part of `deleted_bytes` that can be freed partition by partition
  std::uint64_t skipped_bytes = 0;  ///< what a compaction rewrites in the time that scans have spent on tombstones
};

class ReclaimPolicy {
 public:
  using Clock = std::chrono::steady_clock;
  enum class Reason : unsigned char {
    mostly_deleted,
    partly_deleted,
    disk_full,
    nearly_full,
    no_space,
    dropped,
    tombstones
  };

  explicit ReclaimPolicy(const ReclaimLimits& limits) noexcept : limits_(limits) {}

  /// Returns the reason to begin a compaction now, if there is one. Call it regularly while none runs.
  std::optional<Reason> check(const SpaceUsage& usage, Clock::time_point now);
  /// Call it when the compaction has ended. `usage` is what `check` got.
  void on_ended(Reason reason, const SpaceUsage& usage, bool has_succeeded, Clock::time_point now);

 private:
  bool may_succeed(const SpaceUsage& usage, Clock::time_point now) const;
  std::optional<Reason> check_deleted(const SpaceUsage& usage, Clock::time_point now);
  std::optional<Reason> check_partitions(const SpaceUsage& usage, Clock::time_point now) const;
  std::optional<Reason> check_space(const SpaceUsage& usage, Clock::time_point now) const;

  ReclaimLimits limits_;
  std::uint64_t last_deleted_bytes_ = 0;
  Clock::time_point last_growth_;  ///< of `deleted_bytes`, by more than a hundredth
  std::uint64_t last_dropped_bytes_ = 0;
  Clock::time_point last_drop_;
  std::optional<Clock::time_point> mostly_deleted_since_;
  Clock::time_point next_at_;
  Clock::time_point next_partial_at_;
  Clock::time_point next_for_tombstones_at_;
  Clock::time_point began_at_;
  Clock::time_point rested_at_;            ///< a multiple of the last compaction's duration after its end
  std::optional<SpaceUsage> failed_with_;  ///< set if the last compaction was stepwise, and has failed
  bool has_compacted_ = false;
};

}  // namespace dht::rocks
