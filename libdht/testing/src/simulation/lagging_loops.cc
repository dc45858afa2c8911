#include "lagging_loops.h"

#include <deque>
#include <utility>

namespace dht::testing::simulation {
namespace {

/// How often an idle loop is late for its next task.
constexpr unsigned kLatePercent = 25;
/// The same for a loop that has just run a task.
constexpr unsigned kLateAgainPercent = 2;
/// After a pause of the process, a loop may be late by this many times its longest lag, as if it had been swapped out.
/// The membership can then return before the node has seen the map in which it was down.
constexpr int kLagsAfterPause = 6;

}  // namespace

/// Runs its tasks through the scheduler of the process, so they pause and crash with it.
class LaggingLoops::Loop final : public Scheduler {
 public:
  Loop(Scheduler& process, Dice& dice, const Duration& longest_lag, const Duration& pause)
      : process_(process), dice_(dice), longest_lag_(longest_lag), pause_(pause) {}

  Instant now() const override { return process_.now(); }
  std::uint64_t wall_ms() const override { return process_.wall_ms(); }
  std::uint64_t random() override { return process_.random(); }

  void post(Function<void()> task) override {
    ready_.push_back(std::move(task));
    plan_next(kLatePercent);
  }

  std::unique_ptr<Timer> call_later(Duration delay, Function<void()> task) override {
    auto timer = std::make_unique<QueuedTimer>();
    timer->task = std::make_shared<Function<void()>>(std::move(task));
    timer->due = process_.call_later(delay, [this, kept = std::weak_ptr(timer->task)] {
      post([kept] {
        if (const auto uncancelled = kept.lock()) std::exchange(*uncancelled, nullptr)();
      });
    });
    return timer;
  }

  void set_frozen(bool is_frozen) {
    is_frozen_ = is_frozen;
    next_.reset();
    plan_next(0);
  }

 private:
  struct QueuedTimer final : Timer {
    std::shared_ptr<Function<void()>> task;
    std::unique_ptr<Timer> due;
  };

  Duration draw_lag(unsigned late_percent) {
    if (longest_lag_ == Duration{0}) return Duration{0};
    if (now() - last_run_ > pause_ && dice_.percent(50))
      return dice_.any_scale(longest_lag_, kLagsAfterPause * longest_lag_);
    return dice_.percent(late_percent) ? dice_.any_scale(longest_lag_ / 256, longest_lag_) : Duration{0};
  }

  void plan_next(unsigned late_percent) {
    if (next_ || is_frozen_ || ready_.empty()) return;
    next_ = process_.call_later(draw_lag(late_percent), [this] {
      last_run_ = now();
      Function<void()> task = std::move(ready_.front());
      ready_.pop_front();
      task();
      next_.reset();
      plan_next(kLateAgainPercent);
    });
  }

  Scheduler& process_;
  Dice& dice_;
  const Duration& longest_lag_;
  const Duration& pause_;
  Instant last_run_ = process_.now();
  std::deque<Function<void()>> ready_;
  std::unique_ptr<Timer> next_;
  bool is_frozen_ = false;
};

std::shared_ptr<void> LaggingLoops::give_to(const NewProcess& process) {
  if (!is_on_) return nullptr;
  const auto data = std::make_shared<Loop>(process.scheduler, dice_, data_lag_, pause_);
  const auto control = std::make_shared<Loop>(process.scheduler, dice_, control_lag_, pause_);
  process.parts.scheduler = data.get();
  process.parts.control_scheduler = control.get();
  data_loops_[process.node] = data;
  return std::make_shared<std::pair<std::shared_ptr<Loop>, std::shared_ptr<Loop>>>(data, control);
}

void LaggingLoops::freeze(std::size_t place) { data_loops_.at(place).lock()->set_frozen(true); }

void LaggingLoops::resume_all() {
  for (const auto& [place, kept] : data_loops_) {
    if (const auto loop = kept.lock()) loop->set_frozen(false);
  }
}

}  // namespace dht::testing::simulation
