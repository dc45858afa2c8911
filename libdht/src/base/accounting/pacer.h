// Pacer: keeps a flow of bytes at a rate. It only computes when the next bytes may go; its owner waits or refuses.
//
// Thread rule: use an object from one thread at a time. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dht::base {

/// `bytes_per_s` must not be zero.
inline std::chrono::nanoseconds time_at_rate(std::uint64_t bytes, std::uint64_t bytes_per_s) noexcept {
  const std::chrono::duration<double> time(static_cast<double>(bytes) / static_cast<double>(bytes_per_s));
  return std::chrono::duration_cast<std::chrono::nanoseconds>(time);
}

/// `Time` is an Instant, or a time point of the steady clock.
template <typename Time>
struct Pacer {
  /// Later bytes make up for this much delay, so that late timers do not lower the rate.
  std::chrono::nanoseconds credit{0};
  /// One large amount holds the next bytes back no longer than this.
  std::chrono::nanoseconds longest_debt = std::chrono::nanoseconds::max();
  Time next_at{std::chrono::nanoseconds::min()};

  /// Moves `next_at` by the time that these bytes take, and returns it.
  Time charge(std::uint64_t bytes, std::uint64_t bytes_per_s, Time now) noexcept {
    const Time paid_at = std::max(next_at, now - credit) + time_at_rate(bytes, bytes_per_s);
    return next_at = now + std::min(paid_at - now, longest_debt);
  }
};

}  // namespace dht::base
