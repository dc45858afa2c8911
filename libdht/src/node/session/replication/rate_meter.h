// RateMeter: turns a growing count into a rate per second.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>

#include <dht/scheduler.h>

namespace dht::node {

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

}  // namespace dht::node
