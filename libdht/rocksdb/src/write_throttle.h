// WriteThrottle: limits the rate of the writes to the log, without waiting.
//
// Thread rule: use an object from one thread at a time. Pure.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dht::rocks {

class WriteThrottle {
 public:
  using Clock = std::chrono::steady_clock;

  bool admits(Clock::time_point now) const noexcept { return now + kBurst >= next_at_; }

  void note_write(std::uint64_t bytes, std::uint64_t bytes_per_s, Clock::time_point now) noexcept {
    const auto micros = static_cast<std::int64_t>(bytes * 1'000'000 / bytes_per_s);
    next_at_ = std::max(next_at_, now) + std::min<Clock::duration>(std::chrono::microseconds(micros), kLongestDelay);
  }

 private:
  static constexpr std::chrono::milliseconds kBurst{50};
  /// Votes share the log, and a long delay would look like a hanging disk.
  static constexpr std::chrono::milliseconds kLongestDelay{250};

  Clock::time_point next_at_;
};

}  // namespace dht::rocks
