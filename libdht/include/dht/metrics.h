// NodeMetrics: what a Node or a Server has counted since its start. DurationHistogram: counts durations in buckets.
//
// Thread rule: everything here may be used from any thread. The numbers change while they are read.
#pragma once

#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>

namespace dht {

class DurationHistogram {
 public:
  /// The longest duration of each bucket. One further bucket has all longer durations.
  static constexpr std::array<std::int64_t, 16> kBoundsUs{50,      100,       250,       500,      1'000,   2'500,
                                                          5'000,   10'000,    25'000,    50'000,   100'000, 250'000,
                                                          500'000, 1'000'000, 2'500'000, 5'000'000};
  static constexpr std::size_t kBuckets = kBoundsUs.size() + 1;

  void add(std::chrono::nanoseconds duration, std::uint64_t times = 1) noexcept {
    std::size_t bucket = 0;
    while (bucket < kBoundsUs.size() && duration > std::chrono::microseconds(kBoundsUs[bucket]))
      ++bucket;
    counts_[bucket].fetch_add(times, std::memory_order_relaxed);
    const auto duration_us = static_cast<std::uint64_t>(duration.count() + 500) / 1000;
    sum_us_.fetch_add(duration_us * times, std::memory_order_relaxed);
  }
  void add(const DurationHistogram& other) noexcept {
    for (std::size_t bucket = 0; bucket < kBuckets; ++bucket)
      counts_[bucket] += other.count_in(bucket);
    sum_us_ += other.sum_us();
  }

  /// Each duration is in exactly one bucket.
  std::uint64_t count_in(std::size_t bucket) const noexcept { return counts_[bucket].load(std::memory_order_relaxed); }
  std::uint64_t sum_us() const noexcept { return sum_us_.load(std::memory_order_relaxed); }

 private:
  std::array<std::atomic<std::uint64_t>, kBuckets> counts_{};
  std::atomic<std::uint64_t> sum_us_ = 0;
};

/// Why a node has sent a read to the primary, and has not answered it from a backup copy.
enum class ForwardCause : std::uint8_t {
  no_copy,          ///< the node is no backup of the partition
  no_grant,         ///< the primary has not allowed such reads, or they are turned off
  write_in_flight,  ///< a change of the key may be uncommitted, or this node awaits a write to the partition
  not_in_memory,    ///< see `PartitionStorage::get_from_memory`; or the read needs only a part of a large value
  expired,          ///< only the primary ends an entry
};
inline constexpr std::array<const char*, 5> kForwardCauseNames{"no_copy", "no_grant", "write_in_flight",
                                                               "not_in_memory", "expired"};

struct NodeMetrics {
  std::atomic<std::uint64_t> forwarded = 0;       ///< requests that this node has sent to a primary
  std::atomic<std::uint64_t> expired = 0;         ///< entries that have expired while this node was their primary
  std::atomic<std::uint64_t> evicted = 0;         ///< entries that this node has evicted as their primary
  std::atomic<std::uint64_t> leader_changes = 0;  ///< maps that named another leader than the map before
  /// From the arrival of a write at this primary until all copies have it. Only writes that have to wait count.
  DurationHistogram replication_wait{};
  /// From a heartbeat to the leader's answer. The leader itself measures none.
  DurationHistogram peer_round_trip{};
  /// Bytes of entries and digests that this node has sent to make new copies, or to bring old copies up to date.
  std::atomic<std::uint64_t> copied_bytes = 0;
  std::atomic<std::uint64_t> published_messages = 0;  ///< by the clients of this node
  std::atomic<std::uint64_t> message_gaps = 0;        ///< how often this node has ended all its subscriptions
  /// How long a task waits for an event loop, sampled four times in a lease. Empty if the membership has no thread of
  /// its own.
  DurationHistogram loop_delay{};
  /// Writes that this node has forwarded without getting a result, by what it then found out.
  struct WritesInDoubt {
    std::atomic<std::uint64_t> applied = 0;
    std::atomic<std::uint64_t> not_applied = 0;  ///< these are sent again, unless their caller has gone
    std::atomic<std::uint64_t> unknown = 0;
  } writes_in_doubt{};
  /// How many write records this node has read to tell senders the outcomes of their writes.
  std::atomic<std::uint64_t> searched_write_records = 0;
  std::atomic<std::uint64_t> backup_reads = 0;  ///< gets that this node has answered from a backup copy
  std::array<std::atomic<std::uint64_t>, kForwardCauseNames.size()> forwarded_reads{};  ///< by ForwardCause
  /// Transactions over several partitions.
  struct Transactions {
    std::atomic<std::uint64_t> commits = 0;    ///< with this node as the primary of their home
    std::atomic<std::uint64_t> wounds = 0;     ///< attempts that this node has aborted, because they blocked a request
    std::atomic<std::uint64_t> waits = 0;      ///< how often a request has waited for an intent on this node
    std::atomic<std::uint64_t> grouped = 0;    ///< transactions that this node has sent together with others
    std::atomic<std::uint64_t> snapshots = 0;  ///< reads of several partitions that wrote nothing
    std::atomic<std::uint64_t> snapshot_conflicts = 0;  ///< attempts at a snapshot during which a key changed
  } transactions{};
};

}  // namespace dht
