// State that each request reads, and that seldom changes. Each thread uses a stripe in a cache line of its own, so
// readers on different cores do not slow each other down. No thread_local is used, which would outlive the owner.
//
// Thread rule: all methods may be called from any thread.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <utility>

#include <pthread.h>

#include "base/fetch.h"
#include "base/mutex.h"

namespace dht::base {

inline constexpr unsigned kStripeBits = 5;
inline constexpr std::size_t kStripes = std::size_t{1} << kStripeBits;

/// Two threads may get the same stripe, which costs only speed.
inline std::size_t stripe_of_this_thread() noexcept {
  constexpr std::uint64_t kGoldenRatio = 0x9E3779B97F4A7C15;
  return std::bit_cast<std::uintptr_t>(pthread_self()) * kGoldenRatio >> (64 - kStripeBits);
}

/// Like std::shared_mutex, but a reader locks only its own stripe.
class StripedMutex {
 public:
  void lock_shared() { stripes_[stripe_of_this_thread()].mutex.lock(); }
  void unlock_shared() { stripes_[stripe_of_this_thread()].mutex.unlock(); }
  void lock() {
    for (Stripe& stripe : stripes_)
      stripe.mutex.lock();
  }
  void unlock() {
    for (Stripe& stripe : stripes_)
      stripe.mutex.unlock();
  }

 private:
  struct alignas(kCacheLine) Stripe {
    PlainMutex mutex;
  };

  std::array<Stripe, kStripes> stripes_;
};

/// An atomic shared_ptr with a reference count for each stripe.
template <typename T>
class StripedPointer {
 public:
  explicit StripedPointer(std::shared_ptr<T> value = nullptr) noexcept : value_(std::move(value)) {}

  std::shared_ptr<T> load() const {
    Stripe& stripe = stripes_[stripe_of_this_thread()];
    const std::lock_guard lock(stripe.mutex);
    if (!stripe.copy && value_) fill(stripe);
    return stripe.copy;
  }
  /// Returns `visit(*load())`, but counts no reference. `visit` must be short, and take no lock.
  auto read(auto visit) const {
    const std::lock_guard lock(stripes_[stripe_of_this_thread()].mutex);
    return visit(*value_);
  }
  std::shared_ptr<T> exchange(std::shared_ptr<T> value) {
    for (Stripe& stripe : stripes_)
      stripe.mutex.lock();
    value_.swap(value);
    for (Stripe& stripe : stripes_) {
      stripe.copy.reset();
      stripe.mutex.unlock();
    }
    return value;
  }

 private:
  struct alignas(kCacheLine) Owner {
    std::shared_ptr<T> value;
  };
  struct alignas(kCacheLine) Stripe {
    PlainMutex mutex;
    std::shared_ptr<T> copy;
  };

  [[gnu::noinline]] void fill(Stripe& stripe) const {
    stripe.copy = std::shared_ptr<T>(std::make_shared<Owner>(Owner{value_}), value_.get());
  }

  mutable std::array<Stripe, kStripes> stripes_;
  std::shared_ptr<T> value_;  ///< changed under the locks of all stripes
};

}  // namespace dht::base
