// RetryPolicy: decides whether a transaction gets another attempt, and after which pause. Pure logic.
//
// Thread rule: a plain value.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <optional>
#include <system_error>

#include <dht/error.h>
#include <dht/scheduler.h>

namespace dht::coordination {

/// True if nothing was changed, and the same request may succeed soon.
inline bool is_transient(std::error_code error) noexcept {
  return error == Errc::not_applied || error == Errc::overloaded || error == Errc::no_cluster ||
         error == Errc::unreachable;
}

class RetryPolicy {
 public:
  explicit RetryPolicy(Duration deadline) noexcept : unpaused_(deadline) {}

  /// `cause` is Errc::conflict or transient. Returns nullopt if the time is over.
  std::optional<Duration> pause_after(std::error_code cause, Duration time_left, std::uint64_t random) noexcept {
    const bool is_conflict = cause == Errc::conflict;
    // The deadline may cut an attempt short, which proves no fault of the cluster.
    if (error_ != Errc::conflict || cause != Errc::not_applied || time_left > Duration{0}) error_ = cause;
    const Duration longest =
        is_conflict ? back_off(conflicts_++, kConflictPause) : back_off(failures_++, kFailurePause);
    const Duration pause = longest / 2 + longest * static_cast<int>(random % 512) / 1024;
    // The pauses count by themselves, too, because the clock of a fake table may stand still.
    unpaused_ -= pause;
    if (time_left <= pause || unpaused_ <= Duration{0}) return std::nullopt;
    return pause;
  }
  /// Why the time is over.
  std::error_code error() const noexcept { return error_; }

 private:
  static constexpr Duration kConflictPause = std::chrono::milliseconds(1);
  static constexpr Duration kFailurePause = std::chrono::milliseconds(8);
  static constexpr unsigned kMostDoublings = 5;

  static Duration back_off(unsigned earlier, Duration first) noexcept {
    return earlier == 0 ? Duration{0} : first * (1U << std::min(earlier - 1, kMostDoublings));
  }

  Duration unpaused_;
  unsigned conflicts_ = 0;
  unsigned failures_ = 0;
  std::error_code error_ = Errc::not_applied;
};

}  // namespace dht::coordination
