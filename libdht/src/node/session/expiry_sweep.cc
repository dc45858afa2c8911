#include "node/session/expiry_sweep.h"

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

}  // namespace

Duration ExpirySweep::run(Instant now) {
  const std::uint64_t now_ms = table_.cluster_time(now).now_ms;
  const auto time_until = [now_ms](std::uint64_t next_ms) -> Duration {
    if (next_ms <= now_ms) return Duration{0};
    return std::min<Duration>(std::chrono::milliseconds(std::min<std::uint64_t>(next_ms - now_ms, 1000)),
                              kLongestSweepInterval);
  };
  if (const Duration quiet = time_until(next_expiry_ms_); quiet > Duration{0}) return quiet;
  has_waiting_reads_ = false;
  // `look_again` resets `next_expiry_ms_` to zero if an entry or a waiting read becomes due earlier.
  next_expiry_ms_ = PartitionStorage::kNeverExpires;
  std::uint64_t next_ms = PartitionStorage::kNeverExpires;
  for (PartitionId count = 0; count < table_.size(); ++count) {
    hand_ = (hand_ + 1) % table_.size();
    while (run_in(hand_, now, next_ms)) {
      // Release the lock after each part, so that clients need not wait.
    }
    if (table_.now() - now < kLongestSweep) continue;
    next_ms = 0;
    break;
  }
  std::uint64_t expected = PartitionStorage::kNeverExpires;
  next_expiry_ms_.compare_exchange_strong(expected, next_ms);
  return time_until(next_ms);
}

bool ExpirySweep::run_in(PartitionId partition, Instant now, std::uint64_t& next_ms) {
  bool has_more = false;
  ReplicaActions effects;
  const bool is_served = table_.with_slot(partition, [&](PartitionSlot& slot) {
    if (!table_.serves(slot, now)) return false;
    PrimaryRole& primary = *slot.as_primary();
    const replica::OperationTime time = table_.operation_time(now);
    const std::uint64_t now_ms = time.cluster.now_ms;
    if (primary.has_waiting_reads() || primary.expiry().next_expiry_ms(time.cluster) <= now_ms) {
      has_more = primary.transactions().end_expired(time, kMostEndedTogether, effects);
      table_.before_unlock(slot, effects);
    }
    next_ms = std::min(next_ms, primary.expiry().next_expiry_ms(time.cluster));
    if (primary.has_waiting_reads()) {
      has_waiting_reads_ = true;
      next_ms = std::min(next_ms, now_ms + kWaitingReadCheckMs);
    }
    return true;
  });
  if (is_served) table_.after_unlock(partition, effects);
  return has_more && table_.now() - now < kLongestSweep;
}

}  // namespace dht::node
