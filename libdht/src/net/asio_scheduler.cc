#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <map>
#include <mutex>
#include <thread>

#include <asio/defer.hpp>
#include <asio/steady_timer.hpp>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>

#include <dht/asio.h>

#include "base/accounting/time_slice.h"
#include "base/assert.h"
#include "base/fork_guard.h"
#include "net/clock.h"
#include "net/loop_watch.h"

namespace dht {
namespace {

/// The most tasks that run before the io_context can run its other handlers.
constexpr int kBatch = 64;

}  // namespace

/// Holds all waiting tasks, guarded by one mutex. So the scheduler's destructor can destroy them immediately, even if
/// the io_context is not running. The io_context holds at most one call of `drain` and one timer.
class AsioScheduler::Core : public std::enable_shared_from_this<Core> {
 public:
  struct Alarm;
  using Alarms = std::multimap<Instant, std::shared_ptr<Alarm>>;
  struct Alarm {
    Function<void()> task;                  ///< empty after the task was cancelled or has begun
    std::optional<Alarms::iterator> place;  ///< position in `alarms_`; nullopt after the alarm was removed
  };

  explicit Core(asio::io_context& loop) : loop_(loop), timer_(std::in_place, loop), watch_(loop, [this] { stop(); }) {}

  bool is_inherited() const noexcept { return fork_.is_inherited(); }
  bool runs_on_this_thread() const noexcept {
    return !watch_.has_ended() && loop_.get_executor().running_in_this_thread();
  }

  void post(Function<void()> task) {
    if (is_inherited()) return;
    std::unique_lock lock(mutex_);
    if (stopped_) {
      lock.unlock();  // the task's destructor may call this scheduler, which needs the lock
      return;
    }
    ready_.push_back(std::move(task));
    if (std::exchange(draining_, true)) return;
    // Unlock first: `defer_drain` may wake a thread that needs the lock. `waking_` makes `stop` wait for this call.
    ++waking_;
    lock.unlock();
    defer_drain();
    --waking_;
  }

  std::shared_ptr<Alarm> add_alarm(Instant at, Function<void()> task) {
    auto alarm = std::make_shared<Alarm>();
    if (is_inherited()) return alarm;
    std::lock_guard lock(mutex_);
    if (stopped_) return alarm;
    alarm->task = std::move(task);
    alarm->place = alarms_.emplace(at, alarm);
    if (!draining_) arm_timer();
    return alarm;
  }

  void cancel(Alarm& alarm) {
    if (is_inherited()) return;
    Function<void()> doomed;
    std::lock_guard lock(mutex_);
    if (alarm.place) alarms_.erase(*std::exchange(alarm.place, std::nullopt));
    std::swap(doomed, alarm.task);
  }

  void stop() {
    std::deque<Function<void()>> doomed;
    std::unique_lock lock(mutex_);
    stopped_ = true;
    doomed.swap(ready_);
    for (auto& [at, alarm] : alarms_) {
      doomed.push_back(std::move(alarm->task));
      alarm->place.reset();
    }
    alarms_.clear();
    timer_.reset();
    while (waking_ > 0)
      std::this_thread::yield();
    idle_.wait(lock, [this] { return !running_ || running_ == std::this_thread::get_id(); });
    lock.unlock();
  }

 private:
  void schedule_drain() {
    if (!std::exchange(draining_, true)) defer_drain();
  }

  void defer_drain() {
    // Use `defer`, not `post`: a thread of the loop then calls `drain` after its current handler, and wakes no other
    // thread.
    asio::defer(loop_, [self = shared_from_this()] { self->drain(); });
  }

  /// Sets the timer for the next alarm. This needs a system call, so `drain` calls it only once, after all its tasks.
  void arm_timer() {
    if (alarms_.empty()) return;
    const Instant next = alarms_.begin()->first;
    if (armed_for_ && *armed_for_ <= next) return;
    armed_for_ = next;
    timer_->expires_after(std::max(next - net::read_clock(), Duration::zero()));
    timer_->async_wait([self = shared_from_this()](std::error_code error) {
      if (!error) self->on_timer();
    });
  }

  void on_timer() {
    if (is_inherited()) return;
    std::lock_guard lock(mutex_);
    if (stopped_) return;
    armed_for_.reset();
    const Instant now = net::read_clock();
    while (!alarms_.empty() && alarms_.begin()->first <= now) {
      auto alarm = alarms_.begin()->second;
      alarms_.erase(*std::exchange(alarm->place, std::nullopt));
      ready_.push_back([this, alarm] { run(*alarm); });
    }
    ready_.empty() ? arm_timer() : schedule_drain();
  }

  void run(Alarm& alarm) {
    Function<void()> task;
    {
      std::lock_guard lock(mutex_);
      std::swap(task, alarm.task);
    }
    if (task) task();
  }

  void drain() {
    if (is_inherited()) return;
    base::TimeSlice slice;
    std::unique_lock lock(mutex_);
    for (int left = kBatch; left > 0 && !ready_.empty(); --left) {
      Function<void()> task = std::move(ready_.front());
      ready_.pop_front();
      running_ = std::this_thread::get_id();
      lock.unlock();
      task();
      task = nullptr;
      lock.lock();
      running_.reset();
      idle_.notify_all();
      if (!ready_.empty() && slice.is_over()) break;
    }
    draining_ = false;
    arm_timer();
    if (!ready_.empty()) schedule_drain();
  }

  asio::io_context& loop_;
  std::mutex mutex_;
  std::condition_variable idle_;
  bool stopped_ = false;
  bool draining_ = false;  ///< `drain` is running or waits in the io_context
  std::optional<std::thread::id> running_;
  std::atomic<int> waking_ = 0;  ///< number of threads that are in `defer_drain` without the lock
  std::deque<Function<void()>> ready_;
  Alarms alarms_;
  std::optional<Instant> armed_for_;
  std::optional<asio::steady_timer> timer_;  ///< `stop` destroys it: the io_context may end before this object
  const base::ForkGuard fork_;
  const net::LoopWatch watch_;
};

namespace {

template <typename Core>
class AsioTimer final : public Scheduler::Timer {
 public:
  AsioTimer(std::shared_ptr<Core> core, std::shared_ptr<typename Core::Alarm> alarm)
      : core_(std::move(core)), alarm_(std::move(alarm)) {}
  ~AsioTimer() override { core_->cancel(*alarm_); }

 private:
  std::shared_ptr<Core> core_;
  std::shared_ptr<typename Core::Alarm> alarm_;
};

}  // namespace

AsioScheduler::AsioScheduler(asio::io_context& loop) : core_(std::make_shared<Core>(loop)) {}
AsioScheduler::~AsioScheduler() { core_->is_inherited() ? base::abandon(core_) : core_->stop(); }

Instant AsioScheduler::now() const { return net::read_clock(); }

std::uint64_t AsioScheduler::wall_ms() const {
  using std::chrono::milliseconds;
  const auto since_1970 = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(std::chrono::duration_cast<milliseconds>(since_1970).count());
}

void AsioScheduler::post(Function<void()> task) { core_->post(std::move(task)); }

std::unique_ptr<Scheduler::Timer> AsioScheduler::call_later(Duration delay, Function<void()> task) {
  return std::make_unique<AsioTimer<Core>>(core_, core_->add_alarm(net::read_clock() + delay, std::move(task)));
}

bool AsioScheduler::runs_on_this_thread() const noexcept { return core_->runs_on_this_thread(); }

std::uint64_t AsioScheduler::random() {
  std::uint64_t bits = 0;
  DHT_ASSERT(getentropy(&bits, sizeof bits) == 0);
  return bits;
}

}  // namespace dht
