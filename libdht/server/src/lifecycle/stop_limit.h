// StopLimit: decides when a stop hangs. The StopSequence has limits of its own, but they are timers of an event loop,
// and so they work only while that loop answers. A stop that hangs is logged, and ends the node as a crash does.
// A start that is in progress at the signal, and the closing of the storage, each get the time limit of the stop again,
// and at least 10 s.
//
// Time is counted in ticks, so that a pause of the whole process is not taken for a hang.
//
// Pure. Thread rule: one thread at a time.
#pragma once

#include <chrono>
#include <optional>

namespace dhtd {

/// Without `ServerOptions::stop_timeout`, a stop fails after this time without progress.
inline constexpr std::chrono::seconds kLongestStopStall{60};

class StopLimit {
 public:
  static constexpr std::chrono::milliseconds kTick{250};
  /// After the timeout or an abort, the server has this long to end by itself, because it knows the outcome better.
  static constexpr std::chrono::seconds kGrace{3};

  explicit StopLimit(std::optional<std::chrono::milliseconds> timeout) : timeout_(timeout) {}

  /// Call this every `kTick` from the beginning of the stop. `has_answered`: the loop has answered since the last tick.
  void on_tick(bool has_answered, bool is_aborted) noexcept {
    elapsed_ += kTick;
    silence_ = has_answered ? std::chrono::milliseconds(0) : silence_ + kTick;
    if (is_aborted) since_abort_ += kTick;
  }

  bool is_exceeded() const noexcept {
    if (since_abort_ >= kGrace) return true;
    if (timeout_) return elapsed_ >= *timeout_ && silence_ >= kGrace;
    return silence_ >= kLongestStopStall;
  }

 private:
  std::optional<std::chrono::milliseconds> timeout_;
  std::chrono::milliseconds elapsed_{0};
  std::chrono::milliseconds silence_{0};
  std::chrono::milliseconds since_abort_{0};
};

}  // namespace dhtd
