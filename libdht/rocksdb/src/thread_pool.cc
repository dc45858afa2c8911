#include "thread_pool.h"

#include <utility>

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <asio/post.hpp>

namespace dht::rocks {

struct ThreadPool::Queue {
  asio::io_context tasks;
  asio::executor_work_guard<asio::io_context::executor_type> keeps_threads{tasks.get_executor()};
};

ThreadPool::ThreadPool(base::ThreadName name, unsigned threads) : queue_(std::make_unique<Queue>()) {
  try {
    threads_.reserve(threads);
    for (unsigned i = 0; i < threads; ++i)
      threads_.push_back(base::start_thread(name, [this] { queue_->tasks.run(); }));
  } catch (...) {
    stop();
    throw;
  }
}

ThreadPool::~ThreadPool() { stop(); }

void ThreadPool::stop() noexcept {
  queue_->tasks.stop();
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  stopped_.notify_all();
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

void ThreadPool::submit(Function<void()> task) { asio::post(queue_->tasks, std::move(task)); }

bool ThreadPool::pause(std::chrono::milliseconds time) {
  std::unique_lock lock(mutex_);
  stopped_.wait_for(lock, time, [this] { return stopping_ || is_woken_; });
  is_woken_ = false;
  return !stopping_;
}

void ThreadPool::wake() {
  const std::lock_guard lock(mutex_);
  is_woken_ = true;
  stopped_.notify_all();
}

bool ThreadPool::is_stopping() {
  const std::lock_guard lock(mutex_);
  return stopping_;
}

}  // namespace dht::rocks
