#include <chrono>
#include <condition_variable>
#include <exception>
#include <list>
#include <mutex>
#include <random>
#include <thread>
#include <utility>

#include <dht/testing/race.h>

namespace dht::testing {
namespace {

class Race final : private Timeline::Suspender {
 public:
  Race(Timeline& timeline, std::uint64_t seed) : timeline_(timeline), random_(seed) {}

  void run(const std::vector<std::function<void()>>& functions) {
    for (const std::function<void()>& function : functions) {
      Caller& caller = callers_.emplace_back();
      caller.thread = std::jthread([this, &caller, &function] { run_caller(caller, function); });
      wake_soon(caller);
    }
    while (!callers_.empty()) {
      // A task may throw, as a failed requirement does. The callers must end all the same.
      keep_exception([this] { timeline_.run_until([this] { return poll(); }); });
      if (ready_ != nullptr) resume(*std::exchange(ready_, nullptr));
    }
    if (exception_) std::rethrow_exception(exception_);
  }

 private:
  struct Caller {
    Function<bool()>* awaited = nullptr;  ///< null unless the caller waits for this predicate
    Instant wait_ends{};
    bool has_result = false;  ///< the predicate has held
    bool has_ended = false;
    std::jthread thread{};
  };

  void keep_exception(auto function) {
    try {
      function();
    } catch (...) {
      if (!exception_) exception_ = std::current_exception();
    }
  }

  /// The delays have all scales, because the table's own times are not known.
  void wake_soon(Caller& caller) {
    const std::uint64_t longest_ns = std::uint64_t{1} << (10 + random_() % 13);
    const std::chrono::nanoseconds delay(random_() % longest_ns);
    timeline_.add(this, timeline_.now() + delay, [this, &caller] { ready_ = &caller; });
  }

  /// Returns true if a caller must run.
  bool poll() {
    for (Caller& caller : callers_) {
      if (caller.awaited == nullptr) continue;
      caller.has_result = (*caller.awaited)();
      if (!caller.has_result && timeline_.now() < caller.wait_ends) continue;
      caller.awaited = nullptr;
      wake_soon(caller);
    }
    return ready_ != nullptr;
  }

  void resume(Caller& caller) {
    running_ = &caller;
    timeline_.set_suspender(this);
    pass_turn(&caller);
    await_turn(nullptr);
    timeline_.set_suspender(nullptr);
    callers_.remove_if([](const Caller& one) { return one.has_ended; });
  }

  // On a caller's thread.

  void run_caller(Caller& caller, const std::function<void()>& function) {
    await_turn(&caller);
    keep_exception(std::cref(function));
    caller.has_ended = true;
    pass_turn(nullptr);
  }

  bool suspend(Function<bool()>& predicate, Instant end) override {
    Caller& caller = *running_;
    caller.awaited = &predicate;
    caller.wait_ends = end;
    const Timeline::TaskId limit = timeline_.add(this, end, [] {});
    pass_turn(nullptr);
    await_turn(&caller);
    timeline_.remove(limit);
    return caller.has_result;
  }

  // Null stands for the thread that runs the timeline.

  void pass_turn(const Caller* next) {
    const std::lock_guard lock(mutex_);
    turn_ = next;
    turn_changed_.notify_all();
  }
  void await_turn(const Caller* own) {
    std::unique_lock lock(mutex_);
    turn_changed_.wait(lock, [&] { return turn_ == own; });
  }

  Timeline& timeline_;
  std::mt19937_64 random_;
  std::mutex mutex_;
  std::condition_variable turn_changed_;
  const Caller* turn_ = nullptr;  ///< only this thread uses the other members and the timeline
  Caller* ready_ = nullptr;
  Caller* running_ = nullptr;
  std::exception_ptr exception_;
  std::list<Caller> callers_;
};

}  // namespace

void race(Timeline& timeline, std::uint64_t seed, const std::vector<std::function<void()>>& callers) {
  Race(timeline, seed).run(callers);
}

}  // namespace dht::testing
