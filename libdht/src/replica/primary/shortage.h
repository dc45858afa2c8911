// Shortage: what a client may still store in a partition while one of its holders is full.
//
// In memory that is any value that does not grow its entry. On disk every write takes room, so only small renewals of
// an expiry pass, until a budget is used up.
//
// Thread rule: a RenewalBudget may be used from any thread. A Shortage is a plain value.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>

#include <dht/storage.h>

namespace dht::replica {

/// The bytes that the primaries of one node may write to full disks.
class RenewalBudget {
 public:
  void set_size(std::uint64_t bytes) noexcept { total_bytes_ = bytes; }
  /// Call this while no disk is full.
  void refill() noexcept { spent_bytes_ = 0; }
  /// Half of the budget is kept for urgent renewals, so that a client that writes all the time takes no lock away.
  bool take(std::uint64_t bytes, bool is_urgent) noexcept {
    if (spent_bytes_ + bytes > (is_urgent ? total_bytes_.load() : total_bytes_ / 2)) return false;
    spent_bytes_ += bytes;
    return true;
  }

 private:
  std::atomic<std::uint64_t> total_bytes_ = 0;
  std::atomic<std::uint64_t> spent_bytes_ = 0;
};

struct Shortage {
  /// Of key and value together.
  static constexpr std::size_t kMostRenewedBytes = 1024;

  /// What a put replaces.
  struct Replaced {
    std::size_t value_bytes = 0;
    std::uint64_t expires_at_ms = 0;
  };

  bool exists = false;
  RenewalBudget* disk = nullptr;  ///< null if only memory is short

  bool admits(const StorageChange& put, const Replaced& replaced, std::uint64_t now_ms) const noexcept {
    if (put.value.size() > replaced.value_bytes) return false;
    if (disk == nullptr) return true;
    const bool is_renewal =
        replaced.expires_at_ms != 0 && put.expires_at_ms != 0 && put.expires_at_ms >= replaced.expires_at_ms;
    if (!is_renewal || put.key.size() + put.value.size() > kMostRenewedBytes) return false;
    // The log also gets the old and the new key of the expiry, and the state of the partition.
    constexpr std::size_t kOverheadBytes = 256;
    const bool is_half_over = 2 * replaced.expires_at_ms < put.expires_at_ms + now_ms;
    const bool is_urgent = is_half_over && put.expires_at_ms > replaced.expires_at_ms;
    return disk->take(3 * put.key.size() + put.value.size() + kOverheadBytes, is_urgent);
  }
};

}  // namespace dht::replica
