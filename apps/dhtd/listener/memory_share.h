// MemoryPool: the limit for the bytes of all requests and answers under way. MemoryShare: one connection's part.
//
// A connection's part is at most twice the memory that remains free in the pool. So busy connections get about equal
// parts, and room remains for a connection that needs less.
// Source: Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet
// switches".
//
// Thread rule: a pool may be used from any thread, a share from its connection's thread.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>

#include "access/audit_log.h"

namespace dhtd::listener {

/// Each connection may hold this many bytes that the pool does not count. So a small request is never refused.
inline constexpr std::size_t kSmallRequestBytes = 16 * 1024;
/// Added to the size of each unanswered request. Larger than the real overhead, to keep queues short.
inline constexpr std::size_t kBytesPerRequest = 8 * 1024;

class MemoryPool {
 public:
  /// `audit` must outlive the pool.
  MemoryPool(std::size_t limit_bytes, access::AuditLog& audit) noexcept : limit_(limit_bytes), audit_(audit) {}

  std::size_t limit_bytes() const noexcept { return limit_; }
  std::size_t used_bytes() const noexcept { return used_.load(std::memory_order_relaxed); }
  /// Grows whenever a connection wants more than its share.
  std::uint64_t shortages() const noexcept { return shortages_; }

  void update_charge(std::size_t before, std::size_t after) noexcept {
    used_.fetch_add(after - before, std::memory_order_relaxed);
  }
  void note_shortage() noexcept { ++shortages_; }
  void count_refusal() noexcept {
    note_shortage();
    audit_.count_refusal(access::RefusalReason::request_memory);
  }

 private:
  const std::size_t limit_;
  access::AuditLog& audit_;
  std::atomic<std::size_t> used_ = 0;
  std::atomic<std::uint64_t> shortages_ = 0;
};

class MemoryShare {
 public:
  /// `pool` must exist as long as the share holds bytes.
  explicit MemoryShare(MemoryPool& pool) noexcept : pool_(pool) {}
  ~MemoryShare() { close(); }
  MemoryShare(const MemoryShare&) = delete;
  MemoryShare& operator=(const MemoryShare&) = delete;

  /// True if the connection may hold `bytes` at this moment.
  bool is_fair(std::size_t bytes) const noexcept {
    if (bytes <= kSmallRequestBytes) return true;
    const std::size_t charge = charge_for(bytes + collected_);
    return pool_.used_bytes() - charge_ + charge + charge / 2 <= pool_.limit_bytes();
  }
  /// Sets what the connection holds, fair or not: for memory that is in use already.
  void hold(std::size_t bytes) noexcept {
    held_ = bytes;
    if (bytes == 0) refused_answer_ = 0;
    const std::size_t charge = is_closed_ ? 0 : charge_for(bytes + collected_);
    if (charge != charge_) pool_.update_charge(charge_, charge);
    charge_ = charge;
  }
  /// Like `hold`, but returns false if `bytes` is more than before and not fair. The caller then refuses a request.
  bool try_hold(std::size_t bytes) noexcept {
    const bool is_allowed = charge_for(bytes + collected_) <= charge_ || is_fair(bytes);
    is_allowed ? hold(bytes) : pool_.count_refusal();
    return is_allowed;
  }
  /// Like `try_hold`, for one more answer.
  bool try_add(std::size_t bytes) noexcept {
    if (bytes <= kSmallRequestBytes || try_hold(held_ + bytes)) return true;
    refused_answer_ = bytes;
    return false;
  }
  /// False if an earlier answer of this pipeline was refused, and would be refused again. The next read probably has
  /// such an answer, too, so the caller refuses it without fetching its value.
  bool may_begin_read() noexcept {
    if (refused_answer_ == 0 || is_fair(held_ + refused_answer_)) return true;
    pool_.count_refusal();
    return false;
  }

  /// Counts results that a command collects for one reply, beside what the connection holds. Returns false if the
  /// share is no longer fair. In both cases the command must call `release_collected` at its end.
  bool collect(std::size_t bytes) noexcept {
    collected_ += bytes;
    hold(held_);
    return !is_closed_ && !is_exceeded();
  }
  void release_collected(std::size_t bytes) noexcept {
    collected_ -= bytes;
    hold(held_);
  }

  bool is_exceeded() const noexcept { return charge_ != 0 && pool_.used_bytes() + charge_ / 2 > pool_.limit_bytes(); }
  /// Call this when the connection ends. The share then counts nothing.
  void close() noexcept {
    is_closed_ = true;
    hold(0);
  }
  bool is_closed() const noexcept { return is_closed_; }
  /// What the pool counts for this connection.
  std::size_t charged_bytes() const noexcept { return charge_; }

 private:
  /// A connection counts for at most half of the pool. So one request at a time may be larger than a small pool.
  std::size_t charge_for(std::size_t bytes) const noexcept {
    return bytes <= kSmallRequestBytes ? 0 : std::min(bytes - kSmallRequestBytes, pool_.limit_bytes() / 2);
  }

  MemoryPool& pool_;
  std::size_t held_ = 0;
  std::size_t collected_ = 0;
  std::size_t charge_ = 0;
  std::size_t refused_answer_ = 0;
  bool is_closed_ = false;
};

}  // namespace dhtd::listener
