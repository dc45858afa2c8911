// RoundPacer: decides how long a worker pauses between two rounds, like the interrupt moderation of a network card.
//
// A worker that is faster than its clients sleeps and wakes for nearly every request, and waking costs more than the
// table's work. After a short pause one round serves many connections.
//
// The pacer counts the reads of each connection in windows of time. Each window sets the period of the rounds in the
// next window: a third of the time between two reads of the busiest connection, up to a limit. There are no pauses if
// a period would collect fewer than four reads. So pauses need at least twelve active connections and a high rate.
//
// A request that waits for another node or for the disk would be delayed by many pauses. So there are no pauses if more
// than an eighth of the reads are not answered in their round.
//
// Thread rule: used from the worker's thread. Reads no clock.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>

namespace dhtd::listener {

class RoundPacer {
 public:
  using Clock = std::chrono::steady_clock;

  /// The reads of one connection in one window. Each connection keeps its own count.
  struct ReadCount {
    std::uint64_t window = 0;
    std::int64_t reads = 0;
  };

  /// With a `longest_period` of zero there are no pauses.
  explicit RoundPacer(Clock::duration longest_period) noexcept : longest_period_(longest_period) {}

  void begin_round(Clock::time_point now) noexcept {
    round_begin_ = now;
    if (now - window_begin_ < kWindow) return;
    period_ = period_after(now - window_begin_);
    window_begin_ = now;
    ++window_;
    reads_ = unanswered_reads_ = reads_of_busiest_ = 0;
  }

  void count_read(ReadCount& connection, bool is_answered) noexcept {
    if (connection.window != window_) connection = {.window = window_};
    reads_of_busiest_ = std::max(reads_of_busiest_, ++connection.reads);
    ++reads_;
    if (!is_answered) ++unanswered_reads_;
  }

  bool is_pacing() const noexcept { return period_ > Clock::duration::zero(); }

  /// The rest of the current round's period. A worker whose work fills the period does not pause.
  Clock::duration pause(Clock::time_point now) const noexcept {
    return std::max(round_begin_ + period_ - now, Clock::duration::zero());
  }

 private:
  static constexpr std::chrono::milliseconds kWindow{10};
  static constexpr int kPeriodsBetweenReads = 3;
  static constexpr int kFewestReadsInPeriod = 4;
  static constexpr int kFewestReadsPerUnanswered = 8;

  Clock::duration period_after(Clock::duration window) const noexcept {
    if (reads_ == 0 || reads_ < unanswered_reads_ * kFewestReadsPerUnanswered) return {};
    const Clock::duration period = std::min(longest_period_, window / (reads_of_busiest_ * kPeriodsBetweenReads));
    return period * reads_ >= window * kFewestReadsInPeriod ? period : Clock::duration::zero();
  }

  const Clock::duration longest_period_;
  Clock::duration period_{};
  Clock::time_point round_begin_;
  Clock::time_point window_begin_;
  std::uint64_t window_ = 0;
  std::int64_t reads_ = 0;
  std::int64_t unanswered_reads_ = 0;
  std::int64_t reads_of_busiest_ = 0;
};

}  // namespace dhtd::listener
