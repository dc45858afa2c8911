// A mutex whose use clang checks (-Wthread-safety). The standard library's own has no annotations.
//
// Thread rule: as for std::mutex.
#pragma once

#include <mutex>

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

class DHT_LOCK_RULE(capability("mutex")) Mutex {
 public:
  void lock() DHT_LOCK_RULE(acquire_capability()) { mutex_.lock(); }
  bool try_lock() DHT_LOCK_RULE(try_acquire_capability(true)) { return mutex_.try_lock(); }
  void unlock() DHT_LOCK_RULE(release_capability()) { mutex_.unlock(); }

 private:
  std::mutex mutex_;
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
