// Timeline: virtual time, with tasks. A test runs the tasks by hand, in an order that never depends on the machine.
//
// Tasks run in the order of their due times. Tasks with the same due time run in the order in which they were added.
// Each task belongs to an owner (a ManualScheduler). To simulate a crash, all tasks of an owner are removed. To
// simulate a pause, they are held back.
//
// Thread rule: one thread only, tasks included. Different threads may use different timelines.
#pragma once

#include <compare>
#include <cstdint>
#include <map>

#include <dht/function.h>
#include <dht/scheduler.h>

namespace dht::testing {

class Timeline {
 public:
  /// Names a task: its due time, and its number among all tasks that were ever added.
  struct TaskId {
    Instant due;
    std::uint64_t order = 0;

    auto operator<=>(const TaskId&) const = default;
  };

  Timeline() = default;
  Timeline(const Timeline&) = delete;
  Timeline& operator=(const Timeline&) = delete;

  Instant now() const noexcept { return now_; }
  /// True if no tasks are left, except those of paused owners.
  bool is_idle() const noexcept { return tasks_.empty(); }

  // Running tasks. Do not call these methods inside a task: on a real machine a blocking call there would wait for
  // ever.

  /// Moves the time to the next task and runs it. False if there is none.
  bool run_one();
  /// Runs the tasks that are due within `duration`, then moves the time to the end of `duration`.
  void run_for(Duration duration);
  /// Runs until no task is left. False if `limit` passes first, as with timers that repeat.
  bool run_until_idle(Duration limit = std::chrono::hours{1});
  /// Runs until `predicate` holds, which is checked at once and after every task. False if `limit` passes before.
  bool run_until(Function<bool()> predicate, Duration limit = std::chrono::hours{1});

  /// For `race`. While one is set, it does the waiting of `run_for` and `run_until`.
  class Suspender {
   public:
    virtual bool suspend(Function<bool()>& predicate, Instant end) = 0;

   protected:
    ~Suspender() = default;
  };
  /// Only one can be set at a time.
  void set_suspender(Suspender* suspender) noexcept;

  // For schedulers.

  /// Adds a task. A `due` in the past means now.
  TaskId add(const void* owner, Instant due, Function<void()> task);
  /// Destroys the task if it has not run yet.
  void remove(TaskId id);
  /// Destroys all tasks of the owner, and ends its pause.
  void remove_all(const void* owner);
  /// Holds back the owner's tasks until `resume`, also tasks that are added later. After `resume` overdue tasks run
  /// first, in the order in which they were due.
  void pause(const void* owner);
  void resume(const void* owner);
  bool is_paused(const void* owner) const { return paused_.contains(owner); }

 private:
  struct Task {
    const void* owner = nullptr;
    Function<void()> run;
  };
  using Tasks = std::map<TaskId, Task>;

  bool next_is_due_by(Instant end) const noexcept { return !tasks_.empty() && tasks_.begin()->first.due <= end; }

  Instant now_;
  std::uint64_t made_ = 0;
  bool running_ = false;
  Suspender* suspender_ = nullptr;
  Tasks tasks_;
  std::map<const void*, Tasks> paused_;  ///< by owner
};

}  // namespace dht::testing
