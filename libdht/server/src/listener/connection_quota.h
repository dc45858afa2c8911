// ConnectionQuota: counts the connections of all workers together, and enforces a limit.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstddef>

namespace dhtd::listener {

class ConnectionQuota {
 public:
  explicit ConnectionQuota(std::size_t most) noexcept : most_(most) {}

  /// Counts one more connection. Returns false if the limit is reached.
  bool take() noexcept {
    if (taken_.fetch_add(1, std::memory_order_relaxed) < most_) return true;
    give_back();
    return false;
  }
  void give_back() noexcept { taken_.fetch_sub(1, std::memory_order_relaxed); }
  std::size_t taken() const noexcept { return taken_.load(std::memory_order_relaxed); }
  std::size_t most() const noexcept { return most_; }

 private:
  const std::size_t most_;
  std::atomic<std::size_t> taken_{0};
};

}  // namespace dhtd::listener
