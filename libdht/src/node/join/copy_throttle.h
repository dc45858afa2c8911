// CopyThrottle: limits the time that a node spends on copies for learners. It sends one chunk, and then pauses for a
// multiple of the time that the chunk took. So no request waits for more than one chunk. The multiple grows with the
// load from clients. PartitionDropper uses the same pauses between the partitions that it closes.
//
// Thread rule: `wake` may be called from any thread. `give_chunk` is called on the strand.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>

#include <dht/function.h>
#include <dht/scheduler.h>

#include "base/accounting/pacer.h"

namespace dht::node {

/// Limits quiet copies from a disk, whose work is done on other threads and is not measured.
inline constexpr std::uint64_t kQuietBytesPerS = std::uint64_t{8} << 20;

/// Returns how busy a node is that serves so many operations as a primary: from 0 for idle to 1 for busy.
double load_at(std::uint64_t operations_per_s) noexcept;

class CopyThrottle {
 public:
  struct Chunk {
    /// At 0 copies may take a third of the loop's time. At 1 clients should hardly notice them.
    double load = 0;
    bool is_first = false;      ///< the first chunk of its partition
    bool is_held_back = false;  ///< nothing was sent, because too much is in flight: ask again soon
    /// The bytes of all chunks so far. A chunk that is read from disk is counted at a later call.
    std::uint64_t total_bytes = 0;
  };

  /// `give_chunk` sends one chunk, or returns nullopt if there is none. If `bytes_per_s` is not zero, the pauses keep
  /// this rate and ignore the load. The strand must outlive this object. After this object is destroyed, the strand
  /// must run none of its tasks. `Chunk::total_bytes` counts on from `total_bytes`, which causes no pause.
  CopyThrottle(Scheduler& strand, Function<std::optional<Chunk>()> give_chunk, std::uint64_t bytes_per_s = 0,
               std::uint64_t total_bytes = 0);
  CopyThrottle(const CopyThrottle&) = delete;
  CopyThrottle& operator=(const CopyThrottle&) = delete;

  /// Begins to send chunks, if this has not begun yet. Call this when a learner waits for a chunk.
  void wake();
  /// Limits the rate for the sake of the members' disks; zero lifts the limit. On the strand.
  void set_pace(std::uint64_t bytes_per_s) noexcept { pace_bytes_per_s_ = bytes_per_s; }
  /// True while the fixed rate allows no chunk. On the strand.
  bool is_at_rate_limit(Instant now) const noexcept { return now < fixed_rate_.next_at; }

 private:
  void go_on();

  Scheduler& strand_;
  Function<std::optional<Chunk>()> give_chunk_;
  const std::uint64_t bytes_per_s_;
  std::uint64_t pace_bytes_per_s_ = 0;
  std::uint64_t total_bytes_;
  base::Pacer<Instant> fixed_rate_{.credit = std::chrono::milliseconds(50)};
  std::atomic<bool> is_awake_ = false;  ///< a call of `go_on` is planned or running
  std::unique_ptr<Scheduler::Timer> timer_;
};

}  // namespace dht::node
