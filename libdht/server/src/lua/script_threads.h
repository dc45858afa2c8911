// ScriptThreads: the threads that run scripts, each with an interpreter of its own. They never take the CPU from an
// event loop by waking up, and the thread for slow scripts has a low priority.
//
// Thread rule: `post` may be called from any thread.
#pragma once

#include <array>
#include <condition_variable>
#include <list>
#include <memory>
#include <mutex>

#include <pthread.h>

#include "lua/task_queue.h"

namespace dhtd::lua {

class ScriptThreads final : public redis::ScriptExecutor {
 public:
  /// Throws std::exception if there is no Lua, or if the system refuses a thread.
  explicit ScriptThreads(unsigned quick_threads);
  ~ScriptThreads() override { stop(); }

  void post(redis::ScriptPace pace, dht::base::Tenant tenant, Task task) override;
  /// Waits for the scripts that are running. All other tasks, also later ones, get no interpreter.
  void stop();

 private:
  struct Queue : TaskQueue {
    std::condition_variable has_task;
  };
  struct Thread {
    ScriptThreads& owner;
    redis::ScriptPace pace;
    std::unique_ptr<redis::Interpreter> interpreter;
    pthread_t id{};
  };

  void start_thread(redis::ScriptPace pace);
  void serve(const Thread& thread);
  Queue& queue_of(redis::ScriptPace pace) noexcept { return queues_[pace == redis::ScriptPace::slow ? 1 : 0]; }

  std::list<Thread> threads_;
  std::mutex mutex_;  // guards the members below
  std::array<Queue, 2> queues_;
  bool is_stopped_ = false;
};

}  // namespace dhtd::lua
