// RequestMemory: the budget for the bytes of requests and answers in flight on one node.
//
// The node reserves memory for requests that wait, for example during a failover, or that it forwards to another node.
// A server charges what its connections hold. A forwarded request is in both sums, so the larger sum counts.
//
// Thread rule: all methods may be called from any thread. Use a Reservation on one thread at a time.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace dht {

/// Large requests cannot crowd out requests of up to this size.
inline constexpr std::size_t kSmallRequestBytes = std::size_t{16} << 10;

class RequestMemory {
 public:
  /// The memory that is counted for one request. The destructor releases it.
  class Reservation {
   public:
    Reservation() = default;
    Reservation(Reservation&& other) noexcept
        : owner_(std::exchange(other.owner_, nullptr)), bytes_(std::exchange(other.bytes_, 0)) {}
    Reservation& operator=(Reservation&& other) noexcept {
      std::swap(owner_, other.owner_);
      std::swap(bytes_, other.bytes_);
      return *this;
    }
    ~Reservation() {
      if (owner_ != nullptr) owner_->sum_for(bytes_).fetch_sub(bytes_, std::memory_order_relaxed);
    }

    /// True if this object counts memory, false if it is empty.
    explicit operator bool() const noexcept { return owner_ != nullptr; }

   private:
    friend class RequestMemory;
    Reservation(RequestMemory& owner, std::uint64_t bytes) noexcept : owner_(&owner), bytes_(bytes) {}

    RequestMemory* owner_ = nullptr;
    std::uint64_t bytes_ = 0;
  };

  /// Small requests may always use an eighth of the limit, or `small_reserve_bytes` if that is more.
  explicit RequestMemory(std::uint64_t limit_bytes, std::uint64_t small_reserve_bytes = 0) noexcept
      : limit_(limit_bytes), small_reserve_(std::max(limit_bytes / 8, small_reserve_bytes)) {}
  RequestMemory(const RequestMemory&) = delete;
  RequestMemory& operator=(const RequestMemory&) = delete;

  /// Counts a request's memory. Returns an empty Reservation if all reservations together would exceed the limit. There
  /// are two exceptions: a request may exceed the limit if it is the only one of its kind, large or small, and small
  /// requests may always use their reserve.
  Reservation take(std::uint64_t bytes) noexcept {
    const bool is_small = bytes <= kSmallRequestBytes;
    const std::uint64_t other_kind = (is_small ? large_ : small_).load(std::memory_order_relaxed);
    const std::uint64_t room = std::max(limit_ - std::min(limit_, other_kind), is_small ? small_reserve_ : 0);
    std::atomic<std::uint64_t>& sum = sum_for(bytes);
    std::uint64_t used = sum.load(std::memory_order_relaxed);
    do {
      if (used != 0 && used + bytes > room) return {};
    } while (!sum.compare_exchange_weak(used, used + bytes, std::memory_order_relaxed));
    return {*this, bytes};
  }
  /// Changes what one connection holds. The caller has checked `used_bytes`, or the memory is in use already.
  void update_charge(std::uint64_t before, std::uint64_t after) noexcept {
    charged_.fetch_add(after - before, std::memory_order_relaxed);
  }

  std::uint64_t limit_bytes() const noexcept { return limit_; }
  std::uint64_t used_bytes() const noexcept {
    return std::max(charged_.load(std::memory_order_relaxed),
                    small_.load(std::memory_order_relaxed) + large_.load(std::memory_order_relaxed));
  }
  /// Call this when a connection wants more than its share.
  void note_shortage() noexcept { ++shortages_; }
  std::uint64_t shortages() const noexcept { return shortages_; }

 private:
  std::atomic<std::uint64_t>& sum_for(std::uint64_t bytes) noexcept {
    return bytes <= kSmallRequestBytes ? small_ : large_;
  }

  const std::uint64_t limit_;
  const std::uint64_t small_reserve_;
  std::atomic<std::uint64_t> small_ = 0;
  std::atomic<std::uint64_t> large_ = 0;
  std::atomic<std::uint64_t> charged_ = 0;
  std::atomic<std::uint64_t> shortages_ = 0;
};

}  // namespace dht
