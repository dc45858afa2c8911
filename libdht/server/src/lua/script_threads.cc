#include "lua/script_threads.h"

#include <chrono>
#include <ctime>
#include <stdexcept>
#include <system_error>

#include <sched.h>
#include <unistd.h>

#include "base/handler_scope.h"
#include "base/threads.h"
#include "lua/interpreter.h"

namespace dhtd::lua {
namespace {

using redis::ScriptPace;

constexpr int kNicenessOfSlowScripts = 10;

ScriptClocks system_clocks() {
  return {.now = [] { return dht::Instant{std::chrono::steady_clock::now().time_since_epoch()}; },
          .cpu_time =
              [] {
                timespec time{};
                ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
                return dht::Duration(std::chrono::seconds(time.tv_sec) + std::chrono::nanoseconds(time.tv_nsec));
              }};
}

/// On Linux both calls concern only this thread. Scripts also work where the system refuses them.
void yield_to_event_loops(ScriptPace pace) {
  const sched_param no_priority{};
  ::pthread_setschedparam(::pthread_self(), SCHED_BATCH, &no_priority);
  if (pace == ScriptPace::slow) std::ignore = ::nice(kNicenessOfSlowScripts);
}

}  // namespace

#if !DHT_HAS_LUA
std::unique_ptr<redis::Interpreter> make_interpreter(ScriptClocks /*clocks*/) {
  throw std::runtime_error(
      "--lua needs Lua 5.1, but this program was built without it. Install Debian's package liblua5.1-0-dev and build "
      "again, or start without --lua");
}
#endif

ScriptThreads::ScriptThreads(unsigned quick_threads) {
  try {
    start_thread(ScriptPace::slow);
    while (threads_.size() <= quick_threads)
      start_thread(ScriptPace::quick);
  } catch (...) {
    stop();
    throw;
  }
}

/// A std::thread would have the stack size of the program's `ulimit`.
void ScriptThreads::start_thread(ScriptPace pace) {
  Thread& thread = threads_.emplace_back(Thread{*this, pace, make_interpreter(system_clocks())});
  const auto body = [](void* self) -> void* {
    static_cast<Thread*>(self)->owner.serve(*static_cast<Thread*>(self));
    return nullptr;
  };
  const dht::base::BlockedSignals blocked;
  pthread_attr_t attributes;
  ::pthread_attr_init(&attributes);
  ::pthread_attr_setstacksize(&attributes, kInterpreterStackBytes);
  const int error = ::pthread_create(&thread.id, &attributes, body, &thread);
  ::pthread_attr_destroy(&attributes);
  if (error == 0) return;
  threads_.pop_back();
  throw std::system_error(error, std::generic_category(), "cannot start a thread for scripts");
}

void ScriptThreads::serve(const Thread& thread) {
  using dht::base::ThreadName;
  (thread.pace == ScriptPace::slow ? ThreadName("dht-script-slow") : ThreadName("dht-script")).give_to_this_thread();
  yield_to_event_loops(thread.pace);
  const dht::base::HandlerScope scope;
  Queue& queue = queue_of(thread.pace);
  std::unique_lock lock(mutex_);
  for (;;) {
    queue.has_task.wait(lock, [&] { return is_stopped_ || !queue.empty(); });
    if (queue.empty()) return;
    auto [tenant, task] = queue.pop();
    redis::Interpreter* const interpreter = is_stopped_ ? nullptr : thread.interpreter.get();
    lock.unlock();
    const auto began = std::chrono::steady_clock::now();
    std::exchange(task, nullptr)(interpreter);
    const dht::Duration time = std::chrono::steady_clock::now() - began;
    lock.lock();
    queue.charge(tenant, time);
  }
}

void ScriptThreads::post(ScriptPace pace, dht::base::Tenant tenant, Task task) {
  Queue& queue = queue_of(pace);
  std::unique_lock lock(mutex_);
  if (is_stopped_) {
    lock.unlock();
    return task(nullptr);
  }
  queue.push(pace, tenant, std::move(task));
  lock.unlock();
  queue.has_task.notify_one();
}

void ScriptThreads::stop() {
  {
    const std::lock_guard lock(mutex_);
    is_stopped_ = true;
  }
  for (Queue& queue : queues_)
    queue.has_task.notify_all();
  for (const Thread& thread : threads_)
    ::pthread_join(thread.id, nullptr);
  threads_.clear();
}

}  // namespace dhtd::lua
