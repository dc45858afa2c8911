// CopySender: sends the chunks of new copies, at a pace that leaves time for clients.
//
// Thread rule: on the strand; `queue` and `has_more_to_rebalance` from any thread.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <dht/metrics.h>
#include <dht/scheduler.h>
#include <dht/types.h>

#include "base/mutex.h"
#include "node/join/copy_throttle.h"
#include "node/runtime/memory_limit.h"
#include "node/session/replication/copy_queue.h"
#include "node/session/replication/copy_watchdog.h"
#include "node/session/replication/least_round_trip.h"
#include "node/session/replication/rate_meter.h"
#include "node/session/replication/replication_streams.h"

namespace dht::node {

class CopySender {
 public:
  CopySender(PartitionTable& table, ReplicationStreams& streams, SessionHost& host, const MemoryLimit& memory,
             const NodeMetrics& metrics);

  void queue(const std::vector<CopyQueue::Request>& requests);
  /// Sends the next chunk of a copy to a learner. `bytes_per_s` is `NodeOptions::move_bytes_per_s`.
  std::optional<CopyThrottle::Chunk> give_chunk(std::uint64_t bytes_per_s);
  /// Gives up this node's copies if none advances (CopyWatchdog). `is_throttled`: a limit or slow disks hold them
  /// up. Called regularly.
  void watch(Instant now, bool is_throttled);
  std::optional<Instant> stalled_since() const { return watchdog_.stalled_since(); }
  /// Takes the round trip to any other member.
  void note_round_trip(Duration time) { round_trips_.add(time, table_.now()); }
  void on_new_map() { map_has_urgent_copies_.reset(); }
  bool has_requests() const noexcept { return !queue_.is_empty(); }
  /// True if more copies wait, and none is urgent.
  bool has_more_to_rebalance() const noexcept { return has_more_to_rebalance_; }

  /// Clients' operations on this node's replicas, over about the last second.
  std::uint64_t operations_per_s();
  /// How far moves must yield to clients: see `CopyThrottle::Chunk::load`.
  double load_to_yield_to();

 private:
  std::size_t most_bytes_in_flight(std::uint64_t bytes_per_s);
  bool are_copies_urgent();

  PartitionTable& table_;
  SessionHost& host_;
  const MemoryLimit& memory_;
  const NodeMetrics& metrics_;
  ReplicationStreams& streams_;
  CopyQueue queue_;
  CopyWatchdog watchdog_;
  RateMeter operation_rate_;
  LeastRoundTrip round_trips_;
  std::optional<bool> map_has_urgent_copies_;  ///< computed when first needed after a new map
  std::atomic<bool> has_more_to_rebalance_ = false;
  base::Mutex mutex_;
  std::vector<CopyQueue::Request> new_requests_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::node
