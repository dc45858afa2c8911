// ManualScheduler: a Scheduler on virtual time, which stands still until the test moves it.
//
// A unit test uses a single one (`ManualScheduler scheduler{seed}`). In a simulation each process has its own
// ManualScheduler, with its own random numbers and clocks, and can crash or pause alone. All share one Timeline, which
// has the true time.
//
// Thread rule: one thread only, `post` included.
#pragma once

#include <cstdint>
#include <memory>
#include <random>

#include <dht/scheduler.h>
#include <dht/testing/drifting_clock.h>
#include <dht/testing/timeline.h>

namespace dht::testing {

class ManualScheduler final : public Scheduler {
 public:
  /// What the wall clock shows at the start of a timeline: 1 January 2026, 00:00 UTC.
  static constexpr std::uint64_t kStartOfWallClock = 1'767'225'600'000;

  /// Makes its own timeline.
  explicit ManualScheduler(std::uint64_t seed = 1);
  /// Uses a shared timeline, which must outlive this scheduler and its timers. The scheduler's clock is `clock_offset`
  /// ahead of true time. Different offsets reveal code that compares instants of two processes.
  ManualScheduler(Timeline& timeline, std::uint64_t seed, Duration clock_offset = Duration{0});
  /// Destroys the tasks that have not run.
  ~ManualScheduler() override;
  ManualScheduler(const ManualScheduler&) = delete;
  ManualScheduler& operator=(const ManualScheduler&) = delete;

  /// The time on this process's clock.
  Instant now() const override { return clock_.at(timeline_.now()); }
  std::uint64_t wall_ms() const override;
  void post(Function<void()> task) override;
  /// Runs `task` when this process's clock has advanced by `delay`, at its present rate.
  [[nodiscard]] std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override;
  bool is_virtual() const noexcept override { return true; }
  std::uint64_t random() override { return random_(); }

  /// Ends the process: destroys all tasks that have not run, and every task that is passed later.
  void crash();
  bool is_crashed() const noexcept { return crashed_; }
  /// Holds back this scheduler's tasks until `resume`, as SIGSTOP does. Its clocks go on. A task that is running ends
  /// first.
  void pause() { timeline_.pause(this); }
  /// Overdue tasks run as soon as time moves, in the order in which they were due.
  void resume() { timeline_.resume(this); }
  bool is_paused() const { return timeline_.is_paused(this); }
  /// From now on this process's clock runs `parts_per_million` too fast, or too slow if negative. Timers that are set
  /// already keep their true time. The wall clock keeps its rate.
  void set_clock_rate(std::int64_t parts_per_million) { clock_.set_rate(timeline_.now(), parts_per_million); }
  /// Sets this process's wall clock ahead of the others, or back if negative.
  void set_wall_offset(std::chrono::milliseconds offset) noexcept { wall_offset_ = offset; }

  Timeline& timeline() noexcept { return timeline_; }

  // See Timeline. These methods run the tasks of all schedulers on the timeline.

  bool run_one() { return timeline_.run_one(); }
  void run_for(Duration duration) { timeline_.run_for(duration); }
  bool run_until_idle(Duration limit = std::chrono::hours{1}) { return timeline_.run_until_idle(limit); }
  bool run_until(Function<bool()> predicate, Duration limit = std::chrono::hours{1}) {
    return timeline_.run_until(std::move(predicate), limit);
  }

 private:
  std::unique_ptr<Timeline> own_timeline_;  ///< null if the timeline is shared
  Timeline& timeline_;
  std::mt19937_64 random_;
  DriftingClock clock_;
  std::chrono::milliseconds wall_offset_{0};
  bool crashed_ = false;
};

}  // namespace dht::testing
