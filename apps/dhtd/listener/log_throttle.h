// LogThrottle: detects the first event of a series of similar events, so that the log gets one line for each series and
// not for each event.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <chrono>

namespace dhtd::listener {

class LogThrottle {
 public:
  using Clock = std::chrono::steady_clock;

  /// Returns true if there was no other event in the last ten seconds. Call this for each event.
  bool begins(Clock::time_point now) noexcept {
    const auto at = now.time_since_epoch();
    const Clock::duration before{last_.exchange(at.count(), std::memory_order_relaxed)};
    return at - before > kQuiet;
  }

 private:
  static constexpr Clock::duration kQuiet = std::chrono::seconds(10);

  std::atomic<Clock::rep> last_{(-2 * kQuiet).count()};
};

}  // namespace dhtd::listener
