// TimeBudget: the time that is left of a deadline, for calls that consist of several operations.
//
// Thread rule: immutable.
#pragma once

#include <algorithm>
#include <chrono>
#include <thread>

#include <dht/scheduler.h>

namespace dht::base {

/// The longest time allowed for an option or a deadline. A longer time could overflow when it is added to an Instant.
inline constexpr std::chrono::milliseconds kLongestTime = std::chrono::hours(24 * 365);
/// With less time, a write may well end with its commit in flight, and so with an unknown outcome.
inline constexpr std::chrono::milliseconds kLeastTimeForCommit{500};

/// A null `clock` means real time.
inline Instant now_on(const Scheduler* clock) {
  return clock != nullptr ? clock->now() : Instant{std::chrono::steady_clock::now().time_since_epoch()};
}

class TimeBudget {
 public:
  /// A null `clock` means real time.
  TimeBudget(const Scheduler* clock, std::chrono::milliseconds time)
      : clock_(clock), end_(now_on(clock_) + std::clamp(time, std::chrono::milliseconds(0), kLongestTime)) {}

  /// Never below zero.
  std::chrono::milliseconds left() const {
    return std::chrono::ceil<std::chrono::milliseconds>(std::max(end_ - now_on(clock_), Duration::zero()));
  }
  bool is_spent() const { return now_on(clock_) >= end_; }

 private:
  const Scheduler* clock_;
  Instant end_;
};

/// Blocks until `condition` holds. Returns false if `timeout` passes first, in real time.
template <typename Condition>
bool poll_until(Condition condition, std::chrono::milliseconds timeout) {
  const TimeBudget budget(nullptr, timeout);
  while (!condition()) {
    if (budget.is_spent()) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(2));
  }
  return true;
}

}  // namespace dht::base
