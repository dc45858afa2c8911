// SteppedClock: the clock and timers of a FakeTable without a scheduler. Its time stands still until `advance`.
//
// Thread rule: as for Scheduler. Unlike a ManualScheduler, it may be used from several threads.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include <dht/scheduler.h>
#include <dht/testing/manual_scheduler.h>

namespace dht::testing {

class SteppedClock final : public Scheduler {
 public:
  Instant now() const override { return {now_.load()}; }
  std::uint64_t wall_ms() const override {
    return ManualScheduler::kStartOfWallClock + static_cast<std::uint64_t>(now_.load().count());
  }
  bool is_virtual() const noexcept override { return true; }
  std::uint64_t random() override { return ++drawn_ * 0x9e37'79b9'7f4a'7c15U; }
  void post(Function<void()> task) override { add(Duration::zero(), std::move(task)); }
  std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override {
    return std::make_unique<SteppedTimer>(*this, add(delay, std::move(task)));
  }

  /// Moves the time from one task to the next, and runs each. `on_step` first gets the length of each move.
  template <typename OnStep>
  void advance(std::chrono::milliseconds time, OnStep on_step) {
    for (bool has_task = true; has_task;) {
      const std::chrono::milliseconds step = std::min(time, time_to_next_task());
      time -= step;
      now_ = now_.load() + step;
      on_step(step);
      auto task = take_due_task();
      if (task) task.mapped()();
      has_task = !task.empty() || time.count() > 0;
    }
  }

 private:
  using TaskId = std::pair<std::chrono::milliseconds, std::uint64_t>;  ///< the due time, and a serial number
  using Tasks = std::map<TaskId, Function<void()>>;

  class SteppedTimer final : public Timer {
   public:
    SteppedTimer(SteppedClock& clock, TaskId id) : clock_(clock), id_(std::move(id)) {}
    ~SteppedTimer() override { clock_.take(id_); }

   private:
    SteppedClock& clock_;
    TaskId id_;
  };

  TaskId add(Duration delay, Function<void()> task) {
    const std::lock_guard lock(mutex_);
    const TaskId id{now_.load() + std::chrono::ceil<std::chrono::milliseconds>(std::max(delay, {})), ++added_};
    tasks_.emplace(id, std::move(task));
    return id;
  }
  Tasks::node_type take(const TaskId& id) {
    const std::lock_guard lock(mutex_);
    return tasks_.extract(id);
  }
  Tasks::node_type take_due_task() {
    const std::lock_guard lock(mutex_);
    const bool is_due = !tasks_.empty() && tasks_.begin()->first.first <= now_.load();
    return is_due ? tasks_.extract(tasks_.begin()) : Tasks::node_type();
  }
  std::chrono::milliseconds time_to_next_task() {
    const std::lock_guard lock(mutex_);
    if (tasks_.empty()) return std::chrono::milliseconds::max();
    return std::max(tasks_.begin()->first.first - now_.load(), {});
  }

  std::atomic<std::chrono::milliseconds> now_{};
  std::atomic<std::uint64_t> drawn_ = 0;
  std::mutex mutex_;  // guards the members below
  std::uint64_t added_ = 0;
  Tasks tasks_;
};

}  // namespace dht::testing
