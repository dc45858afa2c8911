#include "reclaim_policy.h"

#include <algorithm>
#include <utility>

namespace dht::rocks {
namespace {

/// If most is deleted, wait at most so many quiet times for the end of the deletions.
constexpr int kLongestWaitFactor = 6;
/// A partial deletion must have paused for so many quiet times, because a join drops its partitions in bursts.
constexpr int kPartialQuietFactor = 3;
constexpr std::uint64_t kLiveBytesPerDeleted = 10;
constexpr double kPausePerCompactionTime = 10;
/// Steady deletions on a nearly full disk keep the compaction running for a fifth of the time.
constexpr int kRestFactor = 4;
/// If nothing has changed, a failed compaction is repeated after so many quiet times.
constexpr int kRetryFactor = 60;
/// Drops that free less than their compaction writes wait for further ones, for so many quiet times.
constexpr int kFewDropsQuietFactor = 24;

}  // namespace

std::optional<ReclaimPolicy::Reason> ReclaimPolicy::check(const SpaceUsage& usage, Clock::time_point now) {
  if (usage.deleted_bytes > last_deleted_bytes_ + last_deleted_bytes_ / 100) {
    last_deleted_bytes_ = usage.deleted_bytes;
    last_growth_ = now;
  }
  if (usage.dropped_bytes > std::exchange(last_dropped_bytes_, usage.dropped_bytes)) last_drop_ = now;
  began_at_ = now;
  if (usage.needs_steps) return may_succeed(usage, now) ? std::optional(Reason::no_space) : std::nullopt;
  if (now < next_at_) return std::nullopt;
  std::optional<Reason> reason = check_space(usage, now);
  if (!reason) reason = check_deleted(usage, now);
  if (!reason) return check_partitions(usage, now);
  const bool is_mostly_dropped = usage.dropped_bytes > usage.deleted_bytes / 2;
  return is_mostly_dropped && reason != Reason::disk_full ? Reason::dropped : reason;
}

std::optional<ReclaimPolicy::Reason> ReclaimPolicy::check_partitions(const SpaceUsage& usage,
                                                                     Clock::time_point now) const {
  const bool frees_much =
      usage.dropped_bytes >= std::min(usage.live_bytes / kLiveBytesPerDeleted, limits_.first_levels_bytes);
  const auto quiet_time = (frees_much ? kPartialQuietFactor : kFewDropsQuietFactor) * limits_.quiet_time;
  if (usage.dropped_bytes > limits_.min_bytes && now - last_drop_ >= quiet_time) return Reason::dropped;
  const std::uint64_t cost_bytes = std::max(limits_.min_bytes, std::min(usage.live_bytes, limits_.first_levels_bytes));
  if (usage.skipped_bytes > cost_bytes && now >= next_for_tombstones_at_) return Reason::tombstones;
  return std::nullopt;
}

std::optional<ReclaimPolicy::Reason> ReclaimPolicy::check_deleted(const SpaceUsage& usage, Clock::time_point now) {
  const bool is_enough = usage.deleted_bytes != 0 && usage.deleted_bytes >= limits_.min_bytes;
  if (is_enough && usage.deleted_bytes >= usage.live_bytes) {
    if (!mostly_deleted_since_) mostly_deleted_since_ = now;
    const bool is_due = now - last_growth_ >= limits_.quiet_time ||
                        now - *mostly_deleted_since_ >= kLongestWaitFactor * limits_.quiet_time;
    return is_due ? std::optional(Reason::mostly_deleted) : std::nullopt;
  }
  mostly_deleted_since_.reset();
  const bool is_due = is_enough && usage.deleted_bytes >= usage.live_bytes / kLiveBytesPerDeleted &&
                      now - last_growth_ >= kPartialQuietFactor * limits_.quiet_time && now >= next_partial_at_;
  return is_due ? std::optional(Reason::partly_deleted) : std::nullopt;
}

bool ReclaimPolicy::may_succeed(const SpaceUsage& usage, Clock::time_point now) const {
  if (!failed_with_) return true;
  const bool has_changed = usage.deleted_bytes != failed_with_->deleted_bytes ||
                           usage.room_bytes > failed_with_->room_bytes + failed_with_->room_bytes / 16;
  return now >= (has_changed ? next_at_ : rested_at_ + kRetryFactor * limits_.quiet_time);
}

std::optional<ReclaimPolicy::Reason> ReclaimPolicy::check_space(const SpaceUsage& usage, Clock::time_point now) const {
  const std::uint64_t hundredth = usage.live_bytes / 100;
  // The counts of an earlier process are lost, so a full disk gets one compaction in any case.
  if (usage.is_disk_full && (usage.deleted_bytes != 0 || usage.overwritten_bytes > hundredth || !has_compacted_))
    return Reason::disk_full;
  const std::uint64_t enough = now >= rested_at_ ? hundredth : usage.live_bytes / kLiveBytesPerDeleted;
  if (usage.is_nearly_full && usage.deleted_bytes > enough) return Reason::nearly_full;
  return std::nullopt;
}

void ReclaimPolicy::on_ended(Reason reason, const SpaceUsage& usage, bool has_succeeded, Clock::time_point now) {
  last_deleted_bytes_ = 0;
  if (reason != Reason::tombstones) last_dropped_bytes_ = 0;
  mostly_deleted_since_.reset();
  has_compacted_ = has_compacted_ || (has_succeeded && reason != Reason::dropped && reason != Reason::tombstones);
  next_at_ = now + limits_.quiet_time;
  rested_at_ = now + kRestFactor * (now - began_at_);
  failed_with_ = reason == Reason::no_space && !has_succeeded ? std::optional(usage) : std::nullopt;
  if (reason == Reason::tombstones)
    next_for_tombstones_at_ =
        now + std::chrono::duration_cast<Clock::duration>(kPausePerCompactionTime * (now - began_at_));
  if (reason != Reason::partly_deleted) return;
  const std::chrono::duration<double> time(static_cast<double>(usage.live_bytes) /
                                           static_cast<double>(limits_.bytes_per_s));
  next_partial_at_ = now + std::chrono::duration_cast<Clock::duration>(kPausePerCompactionTime * time);
}

}  // namespace dht::rocks
