// LapTimer: measures how much CPU time this thread spends on consecutive pieces of work.
//
// The thread's CPU clock needs a system call. So a short lap counts with its wall time. For a longer one the CPU clock
// tells whether the thread has really run: a client must not be charged because the kernel gave the core to others.
//
// Thread rule: use an object from one thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>
#include <utility>

namespace dhtd::listener {

class LapTimer {
 public:
  using Clock = std::chrono::steady_clock;

  /// Begins the first lap after a pause.
  void begin() noexcept {
    mark_ = Clock::now();
    if (mark_ - cpu_read_at_ > kLongestBetweenReads) read_cpu(mark_);
  }

  /// Ends a lap, returns its CPU time, and begins the next one.
  Clock::duration lap() noexcept {
    const Clock::time_point began = std::exchange(mark_, Clock::now());
    const Clock::duration wall = mark_ - began;
    if (wall <= kShortLap) return wall;
    // Before this lap the thread has used at most the wall time.
    const Clock::duration before_lap = began - cpu_read_at_;
    return std::clamp(read_cpu(mark_) - before_lap, Clock::duration::zero(), wall);
  }

  /// When the present lap has begun.
  Clock::time_point mark() const noexcept { return mark_; }

 private:
  static constexpr std::chrono::microseconds kShortLap{100};
  static constexpr std::chrono::microseconds kLongestBetweenReads{500};

  /// Returns the CPU time since the last call.
  Clock::duration read_cpu(Clock::time_point now) noexcept {
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    cpu_read_at_ = now;
    const Clock::duration before =
        std::exchange(cpu_, std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
    return cpu_ - before;
  }

  Clock::time_point mark_;
  Clock::time_point cpu_read_at_;
  Clock::duration cpu_{};
};

}  // namespace dhtd::listener
