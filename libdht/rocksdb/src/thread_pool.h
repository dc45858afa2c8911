// ThreadPool: a pool of threads. Tasks begin in the order in which they are submitted.
//
// Thread rule: may be used from any thread. Do not destroy the object on one of its own threads.
#pragma once

#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include <dht/function.h>

#include "base/threads.h"

namespace dht::rocks {

class ThreadPool {
 public:
  ThreadPool(base::ThreadName name, unsigned threads);
  /// Waits for running tasks. Destroys tasks that have not begun.
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  void submit(Function<void()> task);
  /// Makes the calling task wait for `time`. Returns false at once if the threads are being stopped.
  bool pause(std::chrono::milliseconds time);
  /// Ends the present `pause` early, or else the next one.
  void wake();
  bool is_stopping();
  std::size_t size() const noexcept { return threads_.size(); }
  /// Waits for running tasks. No further task begins.
  void stop() noexcept;

 private:
  void run();

  std::mutex mutex_;
  std::condition_variable submitted_;
  std::condition_variable stopped_;
  std::deque<Function<void()>> tasks_;
  bool stopping_ = false;
  bool is_woken_ = false;
  std::vector<std::thread> threads_;
};

}  // namespace dht::rocks
