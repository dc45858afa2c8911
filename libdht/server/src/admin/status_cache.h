// StatusCache: keeps a node's status for a moment, because computing a status looks at every partition.
//
// Thread rule: may be used from any thread.
#pragma once

#include <chrono>
#include <memory>
#include <mutex>

#include <dht/node.h>

namespace dhtd {

class StatusCache {
 public:
  static constexpr std::chrono::milliseconds kMaxAge{100};

  /// Returns the kept status, or the result of `compute` if the kept one is too old.
  template <typename Compute>
  std::shared_ptr<const dht::NodeStatus> get(std::chrono::steady_clock::time_point now, Compute compute) {
    if (const std::lock_guard lock(mutex_); status_ && now - computed_at_ < kMaxAge) return status_;
    // `compute` takes the node's locks, so it runs without `mutex_`.
    auto status = std::make_shared<const dht::NodeStatus>(compute());
    const std::lock_guard lock(mutex_);
    computed_at_ = now;
    status_ = status;
    return status;
  }

 private:
  std::mutex mutex_;  ///< guards `status_` and `computed_at_`
  std::shared_ptr<const dht::NodeStatus> status_;
  std::chrono::steady_clock::time_point computed_at_;
};

}  // namespace dhtd
