// A mutex whose use clang checks (-Wthread-safety). The standard library's own has no annotations.
//
// A replicated write takes dozens of locks that are nearly always free. So on Linux the mutex is one word, and a free
// one needs no call. This is glibc's algorithm, from Drepper, "Futexes are tricky". Other systems use std::mutex, and
// so does the thread sanitizer, which checks the order of locks.
//
// Thread rule: as for std::mutex.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>

#if defined(__has_feature)
#define DHT_HAS_FEATURE(feature) __has_feature(feature)
#else
#define DHT_HAS_FEATURE(feature) 0
#endif
#if defined(__linux__) && !defined(__SANITIZE_THREAD__) && !DHT_HAS_FEATURE(thread_sanitizer)
#define DHT_USES_FUTEX
#endif

#if defined(__clang__)
#define DHT_LOCK_RULE(rule) __attribute__((rule))
#else
#define DHT_LOCK_RULE(rule)
#endif

#define DHT_GUARDED_BY(mutex) DHT_LOCK_RULE(guarded_by(mutex))
#define DHT_REQUIRES(mutex) DHT_LOCK_RULE(requires_capability(mutex))
/// For a function that holds a varying number of locks, which clang cannot follow.
#define DHT_UNCHECKED_LOCKS DHT_LOCK_RULE(no_thread_safety_analysis)

namespace dht::base {

#ifdef DHT_USES_FUTEX
class PlainMutex {
 public:
  bool try_lock() noexcept {
    std::uint32_t expected = kFree;
    return state_.compare_exchange_strong(expected, kLocked, std::memory_order_acquire, std::memory_order_relaxed);
  }
  void lock() noexcept {
    if (!try_lock()) wait_and_lock();
  }
  void unlock() noexcept {
    if (state_.exchange(kFree, std::memory_order_release) == kContended) wake_one(&state_);
  }

 private:
  static constexpr std::uint32_t kFree = 0;
  static constexpr std::uint32_t kLocked = 1;
  static constexpr std::uint32_t kContended = 2;

  [[gnu::cold]] void wait_and_lock() noexcept;
  /// Does not read `address`, because the next owner may have destroyed the mutex.
  [[gnu::cold]] static void wake_one(const void* address) noexcept;

  std::atomic<std::uint32_t> state_ = kFree;
};
#else
using PlainMutex = std::mutex;
#endif

class DHT_LOCK_RULE(capability("mutex")) Mutex {
 public:
  void lock() DHT_LOCK_RULE(acquire_capability()) { mutex_.lock(); }
  bool try_lock() DHT_LOCK_RULE(try_acquire_capability(true)) { return mutex_.try_lock(); }
  void unlock() DHT_LOCK_RULE(release_capability()) { mutex_.unlock(); }

 private:
  PlainMutex mutex_;
};

class DHT_LOCK_RULE(scoped_lockable) Lock {
 public:
  explicit Lock(Mutex& mutex) DHT_LOCK_RULE(acquire_capability(mutex)) : mutex_(mutex) { mutex.lock(); }
  ~Lock() DHT_LOCK_RULE(release_capability()) { mutex_.unlock(); }
  Lock(const Lock&) = delete;
  Lock& operator=(const Lock&) = delete;

 private:
  Mutex& mutex_;
};

}  // namespace dht::base
