#include "node/session/sweeps/expiry_sweep.h"

#include <algorithm>
#include <chrono>

namespace dht::node {
namespace {

/// The most entries of one partition that are ended while its lock is held.
constexpr std::size_t kMostEndedTogether = 64;
/// How long the strand may end entries before it does other work.
constexpr Duration kLongestSweep = std::chrono::milliseconds(1);
/// The interval at which waiting reads are checked for a passed deadline or an expired entry.
constexpr std::uint64_t kWaitingReadCheckMs = 100;
constexpr Duration kLongestSweepInterval = std::chrono::seconds(1);
/// A client's read waits behind all scans that are queued for the disk.
constexpr std::size_t kMostPartitionsInFlight = 64;
/// The wait must end, because clients can keep a replica busy for ever.
constexpr Duration kLongestDiskWait = std::chrono::milliseconds(250);
/// Longer than a stop of the cluster takes. It must end, because a full disk may need the space.
constexpr std::uint64_t kLongestDeferralMs = 30'000;

}  // namespace

Duration ExpirySweep::run(Instant now) {
  const std::uint64_t now_ms = table_.cluster_time(now).now_ms;
  const auto time_until = [now_ms](std::uint64_t next_ms) -> Duration {
    if (next_ms <= now_ms) return Duration{0};
    return std::min<Duration>(std::chrono::milliseconds(std::min<std::uint64_t>(next_ms - now_ms, 1000)),
                              kLongestSweepInterval);
  };
  if (pass_.partitions_left == 0) {
    if (const Duration quiet = time_until(next_expiry_ms_); quiet > Duration{0}) return quiet;
    has_waiting_reads_ = false;
    // `look_again` resets `next_expiry_ms_` to zero if an entry or a waiting read becomes due earlier.
    next_expiry_ms_ = PartitionStorage::kNeverExpires;
    pass_ = {.partitions_left = table_.size(), .began_ms = now_ms};
  }
  while (pass_.partitions_left > 0) {
    if (awaits_disk(now)) {
      check_waiting_reads(now);
      return Duration{0};
    }
    --pass_.partitions_left;
    hand_ = (hand_ + 1) % table_.size();
    while (run_in(hand_, now, pass_.next_ms)) {
      // Release the lock after each part, so that clients need not wait.
    }
    if (pass_.partitions_left > 0 && table_.now() - now >= kLongestSweep) return Duration{0};
  }
  std::uint64_t expected = PartitionStorage::kNeverExpires;
  if (!next_expiry_ms_.compare_exchange_strong(expected, pass_.next_ms))
    pass_.next_ms = std::min(pass_.next_ms, now_ms + 1);  // `look_again` was called during the pass
  // Only a backlog begins the next pass at once. Otherwise a trickle of expiries would keep long passes going.
  return pass_.next_ms <= pass_.began_ms ? Duration{0} : time_until(std::max(pass_.next_ms, now_ms + 1));
}

bool ExpirySweep::awaits_disk(Instant now) {
  if (in_flight_.size() < kMostPartitionsInFlight) return false;
  if (now - last_begun_ >= kLongestDiskWait) in_flight_.clear();
  const auto is_idle = [](const PartitionSlot& slot) { return !slot.replica || slot.replica->is_idle(); };
  std::erase_if(in_flight_, [&](PartitionId partition) { return table_.with_slot(partition, is_idle); });
  return in_flight_.size() >= kMostPartitionsInFlight;
}

void ExpirySweep::check_waiting_reads(Instant now) {
  if (now < next_read_check_) return;
  next_read_check_ = now + std::chrono::milliseconds(kWaitingReadCheckMs);
  with_waiting_reads_.take_each([&](PartitionId partition) { run_in(partition, now, pass_.next_ms); });
}

/// Nobody waits for these erases: reads and listings erase the expired entries that they meet.
bool ExpirySweep::collects_expiries(const PartitionSlot& slot) const {
  return table_.is_durable() && !slot.replica->journal().has_feeds();
}

/// The same on all nodes, so that their erases share syncs.
std::uint64_t ExpirySweep::collected_up_to_ms(PrimaryRole& primary, std::uint64_t now_ms) const {
  if (background_writes_.must_wait(primary)) now_ms -= std::min(now_ms, kLongestDeferralMs);
  const auto period_ms = static_cast<std::uint64_t>(2 * table_.lease() / std::chrono::milliseconds(1));
  return now_ms - now_ms % period_ms;
}

bool ExpirySweep::run_in(PartitionId partition, Instant now, std::uint64_t& next_ms) {
  bool has_more = false;
  ReplicaActions effects;
  const bool has_stepped = table_.with_slot(partition, [&](PartitionSlot& slot) {
    if (!table_.serves(slot, now)) return false;
    PrimaryRole& primary = *slot.as_primary();
    const replica::OperationTime time = table_.operation_time(now);
    const std::uint64_t now_ms = time.cluster.now_ms;
    const std::uint64_t up_to_ms = collects_expiries(slot) ? collected_up_to_ms(primary, now_ms) : now_ms;
    const bool is_due = primary.has_waiting_reads() || primary.expiry().next_expiry_ms(time.cluster) <= up_to_ms;
    if (is_due) {
      const bool was_idle = slot.replica->is_idle();
      has_more = primary.transactions().end_expired(time, kMostEndedTogether, effects);
      if (table_.is_durable() && was_idle && !slot.replica->is_idle()) {
        in_flight_.push_back(partition);
        last_begun_ = now;
      }
      table_.before_unlock(slot, effects);
    }
    // A collected entry is no backlog, but the sweep looks at it regularly, because a watch may begin.
    const std::uint64_t first_ms = primary.expiry().next_expiry_ms(time.cluster);
    next_ms = std::min(next_ms, first_ms <= up_to_ms ? first_ms : std::max(first_ms, now_ms + 1));
    if (primary.has_waiting_reads()) {
      has_waiting_reads_ = true;
      with_waiting_reads_.add(partition);
      next_ms = std::min(next_ms, now_ms + kWaitingReadCheckMs);
    }
    return is_due;
  });
  if (has_stepped) table_.after_unlock(partition, effects);
  return has_more && table_.now() - now < kLongestSweep;
}

}  // namespace dht::node
