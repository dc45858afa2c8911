// LoopWatchdog: finds out whether the event loops that serve requests still run. A membership with a thread of its own
// would otherwise keep the lease of a node that serves nothing.
//
// Each loop has at most one ping in its queue. The wait is added up from ticks, so that a pause of the whole process is
// not taken for a stall.
//
// Thread rule: the membership's strand.
#pragma once

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include <dht/log.h>
#include <dht/metrics.h>
#include <dht/scheduler.h>

namespace dht::cluster {

class LoopWatchdog {
 public:
  /// A loop that runs no ping for this many leases stands still.
  static constexpr int kLeasesUntilStall = 2;

  /// `delays` gets the wait of each ping, and may be null.
  LoopWatchdog(const std::vector<Scheduler*>& loops, DurationHistogram* delays, LogSink log);

  /// Call this at least every lease::tick_interval.
  void on_tick(Instant now, Duration lease);
  /// True if a loop is so late that the node may leave its peers' work unanswered.
  bool is_behind() const noexcept { return is_behind_; }
  bool is_stalled() const noexcept { return is_stalled_; }

 private:
  static constexpr Instant kUnanswered{Duration::min()};

  struct Loop {
    Scheduler* scheduler = nullptr;
    std::shared_ptr<std::atomic<Instant>> answered_at{};  ///< shared with the ping; null before the first one
    Instant pinged_at{};
    Duration wait{0};
    bool is_stalled = false;
  };

  void ping(Loop& loop, Instant now);
  void log_change(std::size_t number) const;

  std::vector<Loop> loops_;
  DurationHistogram* const delays_;
  const LogSink log_;
  Instant last_tick_{};
  bool is_behind_ = false;
  bool is_stalled_ = false;
};

}  // namespace dht::cluster
