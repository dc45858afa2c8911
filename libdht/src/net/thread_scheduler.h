// ThreadScheduler: a scheduler on real time, with a thread of its own.
//
// Thread rule: one owner, which must not destroy it in one of its tasks.
#pragma once

#include <dht/asio.h>

#include "net/own_threads.h"

namespace dht::net {

class ThreadScheduler {
 public:
  ThreadScheduler() { thread_.start(); }
  ~ThreadScheduler() { thread_.stop(); }
  ThreadScheduler(const ThreadScheduler&) = delete;
  ThreadScheduler& operator=(const ThreadScheduler&) = delete;

  Scheduler& get() noexcept { return scheduler_; }
  asio::io_context& loop() const { return *thread_.loops().front(); }

 private:
  OwnThreads thread_{"dht-tasks", 1};
  AsioScheduler scheduler_{loop()};
};

}  // namespace dht::net
