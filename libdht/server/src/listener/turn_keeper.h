// TurnKeeper: knows for which connection a worker is working. It charges the time to that connection, tells it when its
// turn is over, and logs a stall.
//
// The work of a step's connections is interleaved, so a turn consists of several laps.
//
// Thread rule: the worker's thread; `steps` from any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <ctime>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/log.h>
#include <dht/metrics.h>

#include "base/accounting/flow.h"
#include "base/accounting/log_budget.h"
#include "base/accounting/time_slice.h"

namespace dhtd::listener {

/// Measures how much CPU time this thread spends on consecutive pieces of work.
///
/// The thread's CPU clock needs a system call. So a short lap counts with its wall time. For a longer one the CPU clock
/// tells whether the thread has really run: a client must not be charged because the kernel gave the core to others.
/// Thread rule: use an object from one thread.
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

/// What a connection costs its worker.
class TurnAccount {
 public:
  using Duration = LapTimer::Clock::duration;
  /// A connection is light if its turns take at most this time.
  static constexpr std::chrono::microseconds kLightTurn{200};

  /// Names the client and its last request, for the log.
  virtual std::string describe() = 0;

  dht::base::Flow& flow() const noexcept { return *flow_; }
  Duration total_cpu() const noexcept { return total_cpu_; }
  bool has_had_turn() const noexcept { return expected_.has_value(); }
  /// The likely CPU time of the next turn. It follows a rise at once, and a fall slowly.
  Duration expected() const noexcept { return expected_.value_or(kLightTurn / 2); }
  void end_turn() noexcept {
    total_cpu_ += used_;
    expected_ = std::max(std::exchange(used_, {}), expected_.value_or(Duration::zero()) / 2);
    flow_->turn_bytes = 0;
  }

 protected:
  ~TurnAccount() = default;

  /// Call this before the first turn.
  void set_flow(std::shared_ptr<dht::base::Flow> flow) noexcept { flow_ = std::move(flow); }

 private:
  friend class TurnKeeper;

  std::shared_ptr<dht::base::Flow> flow_;
  Duration total_cpu_{};
  Duration used_{};
  std::optional<Duration> expected_;
};

class TurnKeeper {
 public:
  /// `stalls` and `log` must outlive this object.
  TurnKeeper(dht::base::LogBudget& stalls, const dht::LogSink& log) noexcept : stalls_(stalls), log_(log) {}

  void begin_step() noexcept;
  /// The following work is for this connection, which must live until the end of the step. Does nothing outside of one.
  void enter(TurnAccount& account) {
    if (is_in_step_ && current_ != &account) switch_to(&account);
  }
  /// False if the connection that was entered last should begin no further work in this step.
  bool has_time() noexcept {
    return current_ == nullptr || (!is_step_over_ && !current_->flow().is_turn_over() && !slice_.is_over());
  }
  /// `enter` and `has_time`. A lap that has just begun needs no further reading of the clock.
  bool enter_and_check_time(TurnAccount& account) {
    if (!is_in_step_ || current_ == &account) return has_time();
    enter(account);
    return !is_step_over_ && !account.flow().is_turn_over() && account.used_ < dht::base::TimeSlice::kLength;
  }
  void end_step();

  /// The CPU times of all steps.
  const dht::DurationHistogram& steps() const noexcept { return steps_; }

 private:
  void switch_to(TurnAccount* next);
  void log_stall(TurnAccount::Duration cpu, TurnAccount::Duration wall);

  dht::base::LogBudget& stalls_;
  const dht::LogSink& log_;
  LapTimer timer_;
  dht::base::TimeSlice slice_;
  TurnAccount* current_ = nullptr;
  TurnAccount::Duration step_cpu_{};
  bool is_in_step_ = false;
  bool is_step_over_ = false;
  dht::DurationHistogram steps_;
};

}  // namespace dhtd::listener
