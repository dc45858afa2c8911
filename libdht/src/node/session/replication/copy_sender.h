// CopySender: sends the chunks of new copies, at a pace that leaves time for clients.
//
// Thread rule: on the strand; `queue` and `has_more_to_rebalance` from any thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <optional>
#include <utility>
#include <vector>

#include <dht/function.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>
#include <dht/types.h>

#include "node/join/copy_throttle.h"
#include "node/runtime/memory_limit.h"
#include "node/session/replication/replication_streams.h"
#include "replica/replica_actions.h"

namespace dht::node {

/// Decides which stream to a learner may send its next chunk.
/// The learner with the least in flight comes first, so one learner's backlog holds up no other. Of its copies, those
/// that have begun come first. So they end one after the other, and few partitions move at once. A place among the
/// running copies belongs to a stream, and is free as soon as that stream has ended. Requests of ended streams are
/// dropped.
/// Thread rule: none of its own; use one object from one thread at a time.
class CopyQueue {
 public:
  using Request = replica::ReplicaActions::ChunkRequest;
  /// Returns what the request's stream has in flight, or nullopt if the stream's copy has ended.
  using FindInFlight = Function<std::optional<replica::ChunksInFlight>(const Request&)>;

  /// Each chunk costs a pass over the running copies.
  static constexpr std::size_t kMostRunning = 64;
  /// Further reads would only queue in the storage, in front of the scans that clients wait for.
  static constexpr std::size_t kMostReads = 2;
  /// So many reads of a range count as one, because they take about as long as the way to the storage's threads.
  static constexpr std::size_t kRangesPerRead = 4;

  struct Turn {
    std::optional<Request> request{};  ///< empty if each waiting learner has too much in flight
    bool is_first = false;             ///< the copy begins with this chunk
  };

  explicit CopyQueue(FindInFlight find_in_flight) : find_in_flight_(std::move(find_in_flight)) {}

  void add(const Request& request);
  /// Takes the next request of a learner that has fewer than `most_bytes` in flight. Returns nullopt if no request can
  /// go on before `add` is called, or a read or a copy ends.
  std::optional<Turn> take(std::size_t most_bytes);
  /// The number of members with running copies, at the last `take`.
  std::size_t learners() const noexcept { return learners_; }
  bool is_empty() const noexcept { return waiting_.empty(); }
  /// True if copies wait for their first chunk.
  bool has_waiting_copies() const noexcept;

 private:
  /// The requests of one learner; at least one.
  struct Waiting {
    NodeId learner{};
    std::deque<Request> next{};   ///< of running copies
    std::deque<Request> first{};  ///< of copies that have not begun
  };

  Turn take_from(std::list<Waiting>::iterator waiting);

  FindInFlight find_in_flight_;
  std::vector<Request> running_;
  std::size_t learners_ = 0;
  std::list<Waiting> waiting_;  ///< in the order of their last turns
};

/// Notices that this node has learners, but that none of their copies advances.
///
/// A stream has a timeout only while it waits for its learner. The watchdog covers the rest: a copy that waits in this
/// node, for its turn or for the disk. It counts checks and not time, so a pause of the process does not set it off.
/// Thread rule: none of its own; use one object from one thread at a time.
class CopyWatchdog {
 public:
  static constexpr int kPatienceInLeases = 10;

  /// True once in each lease. Then call `check`.
  bool is_due(Instant now) const noexcept { return now >= next_check_; }

  /// `is_stuck`: a copy is unfinished, and waits neither for a learner nor for a limit. Returns true if this has lasted
  /// too long without progress. The caller then gives the copies up, so that the leader begins them again.
  bool check(bool is_stuck, Instant now, Duration lease) noexcept {
    next_check_ = now + lease;
    const bool is_calm = std::exchange(has_progress_, false) || !is_stuck;
    calm_checks_ = is_calm ? std::min(calm_checks_ + 1, kPatienceInLeases) : 0;
    if (calm_checks_ >= kPatienceInLeases / 2) stalled_since_.reset();
    if (is_calm) {
      stuck_checks_ = 0;
      return false;
    }
    if (++stuck_checks_ % kPatienceInLeases != 0) return false;
    if (!stalled_since_) stalled_since_ = now - kPatienceInLeases * lease;
    return true;
  }

  void note_progress() noexcept { has_progress_ = true; }

  /// Set from the moment when `check` returns true. It outlasts the restart of the copies, which may stall again.
  std::optional<Instant> stalled_since() const noexcept { return stalled_since_; }

 private:
  Instant next_check_{Duration::min()};
  bool has_progress_ = false;  ///< since the last check
  int stuck_checks_ = 0;
  int calm_checks_ = 0;
  std::optional<Instant> stalled_since_;
};

/// Turns a growing count into a rate per second.
/// Thread rule: use an object from one thread at a time.
class RateMeter {
 public:
  /// The count is zero at `now`.
  explicit RateMeter(Instant now) noexcept : window_begin_(now) {}

  /// Returns the rate in the last complete window, rounded. A call ends the window if the window has lasted at least a
  /// second. Only then does it call `read_count`.
  template <typename ReadCount>
  std::uint64_t update(Instant now, ReadCount read_count) {
    const auto window_ms = static_cast<std::uint64_t>((now - window_begin_) / std::chrono::milliseconds(1));
    if (window_ms < 1000) return per_s_;
    const std::uint64_t count = read_count();
    per_s_ = ((count - count_at_begin_) * 1000 + window_ms / 2) / window_ms;
    count_at_begin_ = count;
    window_begin_ = now;
    return per_s_;
  }

 private:
  Instant window_begin_;
  std::uint64_t count_at_begin_ = 0;
  std::uint64_t per_s_ = 0;
};

/// The shortest round trip of the last ten seconds. Longer ones include queueing, which a larger window would worsen.
class LeastRoundTrip {
 public:
  void add(Duration time, Instant now);
  /// Zero before the first sample.
  Duration get() const noexcept { return samples_.empty() ? Duration{0} : samples_.front().time; }

 private:
  struct Sample {
    Duration time;
    Instant at;
  };

  std::deque<Sample> samples_;  ///< ascending in both fields
};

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
