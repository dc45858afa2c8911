#include "thread_pool.h"

#include <utility>

namespace dht::rocks {

ThreadPool::ThreadPool(base::ThreadName name, unsigned threads) {
  try {
    threads_.reserve(threads);
    for (unsigned i = 0; i < threads; ++i)
      threads_.push_back(base::start_thread(name, [this] { run(); }));
  } catch (...) {
    stop();
    throw;
  }
}

ThreadPool::~ThreadPool() { stop(); }

void ThreadPool::stop() noexcept {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  submitted_.notify_all();
  stopped_.notify_all();
  for (std::thread& thread : threads_)
    thread.join();
  threads_.clear();
}

void ThreadPool::submit(Function<void()> task) {
  {
    const std::lock_guard lock(mutex_);
    tasks_.push_back(std::move(task));
  }
  submitted_.notify_one();
}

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

void ThreadPool::run() {
  std::unique_lock lock(mutex_);
  for (;;) {
    submitted_.wait(lock, [this] { return stopping_ || !tasks_.empty(); });
    if (stopping_) return;
    Function<void()> task = std::move(tasks_.front());
    tasks_.pop_front();
    lock.unlock();
    task();
    task = nullptr;
    lock.lock();
  }
}

}  // namespace dht::rocks
