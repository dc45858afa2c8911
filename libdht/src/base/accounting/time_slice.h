// TimeSlice: tells a piece of work on an event loop when it must let other work run.
//
// Reading the precise clock costs as much as a small request. So after the first few calls only each eighth call reads
// it, and the others read the kernel's coarse clock, which ticks every 1 to 10 ms.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <ctime>

namespace dht::base {

class TimeSlice {
 public:
  using Clock = std::chrono::steady_clock;
  static constexpr std::chrono::milliseconds kLength{1};

  explicit TimeSlice(Clock::time_point begin = Clock::now()) noexcept : end_(begin + kLength) {}

  /// Call this after each piece of work.
  bool is_over() noexcept {
    if (is_over_) return true;
    const std::int64_t tick = coarse_ns();
    ++calls_;
    if (tick == tick_ && calls_ % kCallsBetweenReads != 0 && calls_ > 2) return false;
    tick_ = tick;
    is_over_ = Clock::now() >= end_;
    return is_over_;
  }

 private:
  static constexpr unsigned kCallsBetweenReads = 8;

  static std::int64_t coarse_ns() noexcept {
    timespec time{};
#ifdef CLOCK_MONOTONIC_COARSE
    clock_gettime(CLOCK_MONOTONIC_COARSE, &time);
#endif
    return time.tv_nsec;
  }

  Clock::time_point end_;
  std::int64_t tick_ = 0;
  unsigned calls_ = 0;
  bool is_over_ = false;
};

}  // namespace dht::base
