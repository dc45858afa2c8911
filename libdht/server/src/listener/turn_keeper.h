// TurnKeeper: knows for which connection a worker is working. It charges the time to that connection, tells it when its
// turn is over, and logs a stall.
//
// The work of a step's connections is interleaved, so a turn consists of several laps.
//
// Thread rule: the worker's thread; `steps` from any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/log.h>
#include <dht/metrics.h>

#include "base/accounting/flow.h"
#include "base/accounting/log_budget.h"
#include "base/accounting/time_slice.h"
#include "listener/lap_timer.h"

namespace dhtd::listener {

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
