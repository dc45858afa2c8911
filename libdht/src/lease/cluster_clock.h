// ClusterClock: the time of the cluster, as this node knows it. The entries of a cluster expire by this time.
//
// The leader tells its time in each answer to a heartbeat. A new leader goes on from the time that it was told. So no
// wall clock that jumps can end an entry, unless a restarted node leads at once. The time of a new cluster begins at
// the wall clock of its founder.
//
// A member cannot know when the leader read its clock, so it keeps an interval, at most as wide as the round trip.
// Expiries are computed from the upper bound and checked against the lower bound, so uncertainty makes an entry late,
// never early. Between two answers both bounds run at the rate of this node's clock.
//
// Thread rule: `at` and `upper_bound_at` may be called from any thread, the other methods from one thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <optional>

#include <dht/scheduler.h>

namespace dht::lease {

class ClusterClock {
 public:
  /// The clock shows exactly `time` at the moment `now`.
  ClusterClock(Instant now, std::chrono::nanoseconds time) noexcept { set(now, time, time); }

  /// The lower bound of the cluster's time at the moment `now`, as a time since 1970.
  std::chrono::nanoseconds at(Instant now) const noexcept {
    return now.since_start + lower_ahead_.load(std::memory_order_relaxed);
  }
  std::chrono::nanoseconds upper_bound_at(Instant now) const noexcept {
    return now.since_start + upper_ahead_.load(std::memory_order_relaxed);
  }

  /// Takes the leader's time. The leader has read it between `asked` and `now`.
  void on_told(std::chrono::nanoseconds time, Instant asked, Instant now) noexcept {
    if (last_asked_ && asked < *last_asked_) return;  // an overtaken answer may be from a former leader
    std::chrono::nanoseconds lower = time;
    std::chrono::nanoseconds upper = time + (now - asked);
    if (last_asked_ && *last_asked_ > leader_changed_) {
      // Keep what earlier answers prove, so that one slow answer does not widen the interval much. The rates of two
      // clocks differ by less than a tenth, as leases require.
      const Duration drift = (now - *last_asked_) / 10;
      const std::chrono::nanoseconds known_lower = at(now) - drift;
      const std::chrono::nanoseconds known_upper = upper_bound_at(now) + drift;
      if (known_lower <= upper && lower <= known_upper) {
        lower = std::max(lower, known_lower);
        upper = std::min(upper, known_upper);
      }
    }
    last_asked_ = asked;
    set(now, lower, upper);
  }
  /// Answers to earlier questions prove nothing about the time of the new leader.
  void on_new_leader(Instant now) noexcept { leader_changed_ = now; }
  /// This node's lower bound becomes the cluster's time. A later time would expire entries early.
  void begin_leading(Instant now) noexcept {
    set(now, at(now), at(now));
    on_new_leader(now);
  }
  /// Takes the time of another cluster, which this node enters.
  void continue_from(const ClusterClock& other, Instant now) noexcept {
    set(now, other.at(now), other.upper_bound_at(now));
    last_asked_ = other.last_asked_;
    on_new_leader(now);
  }

 private:
  void set(Instant now, std::chrono::nanoseconds lower, std::chrono::nanoseconds upper) noexcept {
    upper_ahead_.store(upper - now.since_start, std::memory_order_relaxed);
    lower_ahead_.store(lower - now.since_start, std::memory_order_relaxed);
  }

  // How far the bounds are ahead of `Instant::since_start`. A reader may combine an old bound with a new one.
  std::atomic<std::chrono::nanoseconds> lower_ahead_;
  std::atomic<std::chrono::nanoseconds> upper_ahead_;
  std::optional<Instant> last_asked_;  ///< when the question for the newest answer was sent
  Instant leader_changed_{Duration::min()};
};

}  // namespace dht::lease
