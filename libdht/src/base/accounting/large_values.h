// LargeValues: the largest values that primaries have recently read or written. It notes no key before the first
// `begin_period`, and remembers two periods.
//
// Thread rule: all methods may be called from any thread, also under a partition's lock.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace dht::base {

class LargeValues {
 public:
  static constexpr std::size_t kLeastBytes = 1024;
  static constexpr std::size_t kMostValues = 64;

  struct Touched {
    std::string key;
    std::size_t bytes = 0;
  };

  void note(std::string_view key, std::size_t bytes) {
    if (bytes >= least_bytes_.load(std::memory_order_relaxed)) add(key, bytes);
  }

  /// Collections have a maximum of their own, because larger strings may displace them from `recent`.
  void note_collection(std::size_t bytes) noexcept {
    std::size_t known = collection_bytes_.load(std::memory_order_relaxed);
    while (bytes > known && !collection_bytes_.compare_exchange_weak(known, bytes)) {
    }
  }
  std::size_t largest_collection_bytes() const {
    const Lock lock(mutex_);
    return std::max(collection_bytes_.load(), former_collection_bytes_);
  }

  void begin_period() {
    const Lock lock(mutex_);
    former_collection_bytes_ = collection_bytes_.exchange(0);
    former_ = std::exchange(present_, {});
    for (std::atomic<std::size_t>& hash : seen_)
      hash.store(0, std::memory_order_relaxed);
    least_bytes_ = kLeastBytes;
  }

  /// In no order. A key may come twice.
  std::vector<Touched> recent() const {
    const Lock lock(mutex_);
    std::vector<Touched> all = former_;
    all.append_range(present_);
    return all;
  }

 private:
  [[gnu::noinline]] void add(std::string_view key, std::size_t bytes) {
    // The readers of a hot key must not meet at the lock.
    const std::size_t hash = std::hash<std::string_view>()(key) + bytes;
    std::atomic<std::size_t>& seen = seen_[hash % seen_.size()];
    if (seen.load(std::memory_order_relaxed) == hash) return;
    const Lock lock(mutex_);
    seen.store(hash, std::memory_order_relaxed);
    if (const auto known = std::ranges::find(present_, key, &Touched::key); known != present_.end()) {
      known->bytes = std::max(known->bytes, bytes);
    } else if (present_.size() < kMostValues) {
      present_.push_back({std::string(key), bytes});
    } else if (Touched& smallest = *std::ranges::min_element(present_, {}, &Touched::bytes); bytes > smallest.bytes) {
      smallest = {std::string(key), bytes};
    }
    if (present_.size() == kMostValues)
      least_bytes_ = std::ranges::min_element(present_, {}, &Touched::bytes)->bytes + 1;
  }

  std::atomic<std::size_t> least_bytes_ = SIZE_MAX;
  std::array<std::atomic<std::size_t>, 256> seen_{};  ///< hashes of key and size
  std::atomic<std::size_t> collection_bytes_ = 0;
  mutable Mutex mutex_;
  std::size_t former_collection_bytes_ DHT_GUARDED_BY(mutex_) = 0;
  std::vector<Touched> present_ DHT_GUARDED_BY(mutex_);
  std::vector<Touched> former_ DHT_GUARDED_BY(mutex_);
};

}  // namespace dht::base
