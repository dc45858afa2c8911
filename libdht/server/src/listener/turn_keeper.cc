#include "listener/turn_keeper.h"

#include <fmt/format.h>

namespace dhtd::listener {
namespace {

/// After this time the remaining connections of a step only write what they have.
constexpr std::chrono::milliseconds kLongestStep{4};
/// A lap is a stall from this CPU time on, or from this wall time. A busy machine alone rarely causes the second.
constexpr std::chrono::milliseconds kStallCpu{100};
constexpr std::chrono::milliseconds kStallWall{1000};

}  // namespace

void TurnKeeper::begin_step() noexcept {
  timer_.begin();
  step_cpu_ = {};
  is_in_step_ = true;
  is_step_over_ = false;
}

void TurnKeeper::end_step() {
  switch_to(nullptr);
  is_in_step_ = false;
  steps_.add(step_cpu_);
}

void TurnKeeper::switch_to(TurnAccount* next) {
  const LapTimer::Clock::time_point began = timer_.mark();
  const TurnAccount::Duration cpu = timer_.lap();
  step_cpu_ += cpu;
  if (current_ != nullptr) {
    current_->used_ += cpu;
    is_step_over_ = step_cpu_ > kLongestStep;
    if (cpu >= kStallCpu || timer_.mark() - began >= kStallWall) log_stall(cpu, timer_.mark() - began);
  }
  current_ = next;
  dht::base::Flow::set_current(next != nullptr ? &next->flow() : nullptr);
  if (next != nullptr) slice_ = dht::base::TimeSlice(timer_.mark() - next->used_);
}

void TurnKeeper::log_stall(TurnAccount::Duration cpu, TurnAccount::Duration wall) {
  constexpr std::chrono::milliseconds kUnit{1};
  stalls_.write(log_, timer_.mark().time_since_epoch(), dht::LogLevel::warning,
                fmt::format("an event loop stood still for {} ms ({} ms of CPU time), and its other clients waited. It "
                            "worked for {}",
                            wall / kUnit, cpu / kUnit, current_->describe()));
}

}  // namespace dhtd::listener
