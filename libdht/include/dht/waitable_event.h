// WaitableEvent: an event that one thread signals, once, and another thread waits for. Blocking calls use a Completion
// to wait for their answer.
//
// Thread rule: every method may be called from any thread.
#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <utility>

#include <dht/function.h>

namespace dht {

class WaitableEvent {
 public:
  /// Signals the event. The notification happens under the lock, because the waiting thread may destroy this object as
  /// soon as `wait` returns.
  void signal() {
    std::lock_guard lock(mutex_);
    done_ = true;
    signalled_.notify_all();
  }
  /// Returns once the event is signalled, or its limit is reached.
  void wait() {
    constexpr std::chrono::nanoseconds kLongestSleep = std::chrono::milliseconds(250);  // the limit may move
    std::unique_lock lock(mutex_);
    if (!time_left_) signalled_.wait(lock, [this] { return done_; });
    while (!done_) {
      const std::chrono::nanoseconds left = time_left_();
      if (left.count() <= 0) return;
      signalled_.wait_for(lock, std::min(left, kLongestSleep));
    }
  }
  /// Makes `wait` give up once `time_left` returns no positive time. An empty function removes the limit.
  void set_limit(Function<std::chrono::nanoseconds()> time_left) {
    std::lock_guard lock(mutex_);
    time_left_ = std::move(time_left);
  }
  bool is_done() const {
    std::lock_guard lock(mutex_);
    return done_;
  }

 private:
  mutable std::mutex mutex_;
  std::condition_variable signalled_;
  bool done_ = false;
  Function<std::chrono::nanoseconds()> time_left_;
};

}  // namespace dht
