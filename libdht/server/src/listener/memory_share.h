// MemoryShare: one connection's part of the pool, which is the node's dht::RequestMemory.
//
// A connection's part is at most twice the memory that remains free in the pool. So busy connections get about equal
// parts, and room remains for a connection that needs less.
// Source: Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet
// switches".
//
// A fixed limit for each connection would be too small for one bulk loader, or too large for 10,000 clients. A request
// that does not fit is refused as soon as its head is read: waiting for memory could deadlock, because half-received
// requests hold memory. A read whose answer does not fit is refused, too. But a write is always answered, because it is
// already applied, and so is the next piece of an answer that has begun. So the pool can be exceeded.
//
// The pool does not count against --max-memory, or slow senders could make a node evict entries.
//
// Thread rule: use a share from its connection's thread.
#pragma once

#include <algorithm>
#include <cstddef>

#include "access/audit_log.h"
#include "base/accounting/request_memory.h"

namespace dhtd::listener {

/// Each connection may hold this many bytes that the pool does not count. So a small request is never refused.
using dht::kSmallRequestBytes;
/// Added to the size of each unanswered request. Larger than the real overhead, to keep queues short.
inline constexpr std::size_t kBytesPerRequest = 8 * 1024;
/// The same for a request in a group of a pipeline, which is no operation of its own.
inline constexpr std::size_t kBytesPerGroupedRequest = 1024;

class MemoryShare {
 public:
  /// `pool` and `audit` must exist as long as the share holds bytes.
  MemoryShare(dht::RequestMemory& pool, access::AuditLog& audit) noexcept : pool_(pool), audit_(audit) {}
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
    is_allowed ? hold(bytes) : count_refusal();
    return is_allowed;
  }
  /// Like `try_hold`, for memory that outlasts its request. That must stay within what a connection can count for.
  bool try_keep(std::size_t bytes) noexcept {
    if (bytes <= pool_.limit_bytes() / 2) return try_hold(bytes);
    count_refusal();
    return false;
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
    count_refusal();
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
  void count_refusal() noexcept {
    pool_.note_shortage();
    audit_.count_refusal(access::RefusalReason::request_memory);
  }
  /// A connection counts for at most half of the pool. So one request at a time may be larger than a small pool.
  std::size_t charge_for(std::size_t bytes) const noexcept {
    return bytes <= kSmallRequestBytes ? 0 : std::min<std::size_t>(bytes - kSmallRequestBytes, pool_.limit_bytes() / 2);
  }

  dht::RequestMemory& pool_;
  access::AuditLog& audit_;
  std::size_t held_ = 0;
  std::size_t collected_ = 0;
  std::size_t charge_ = 0;
  std::size_t refused_answer_ = 0;
  bool is_closed_ = false;
};

}  // namespace dhtd::listener
