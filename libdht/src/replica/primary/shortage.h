// Shortage: what a client may still store in a partition while one of its holders is full.
//
// In memory that is any value that does not grow its entry. On disk every write takes room, so only small renewals of
// an expiry pass, until a budget is used up. A transaction that shrinks its partition always passes, so that a queue
// can be drained.
//
// Thread rule: a RenewalBudget may be used from any thread. The others are plain values.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "model/transaction_run.h"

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
  bool exists = false;
  RenewalBudget* disk = nullptr;  ///< null if only memory is short
};

/// Decides on the entries that one transaction would store.
class ShortageCheck {
 public:
  /// Call this when the entries of `run` are read, with their values.
  ShortageCheck(const Shortage& shortage, const base::TransactionRun& run) : disk_(shortage.disk) {
    for (const base::TransactionRun::KeyState& state : run.keys()) {
      before_.push_back(state.entry ? Before{true, bytes_of(*state.entry), state.entry->expires_at_ms} : Before{});
    }
  }

  /// Call this after the run. If it returns true, it has charged the budget.
  bool admits(const base::TransactionRun& run, std::uint64_t now_ms) const {
    if (shrinks(run)) return true;
    std::uint64_t bytes = 0;
    bool is_urgent = true;
    for (std::size_t i = 0; i < before_.size(); ++i) {
      const base::TransactionRun::KeyState& state = run.keys()[i];
      const Before& before = before_[i];
      if (!state.is_changed || !state.entry) continue;
      const std::size_t value_bytes = bytes_of(*state.entry);
      if (!before.exists || value_bytes > before.value_bytes) return false;
      if (disk_ == nullptr) continue;
      const std::uint64_t expiry_ms = state.entry->expires_at_ms;
      if (before.expires_at_ms == 0 || expiry_ms == 0 || !state.has_new_ttl) return false;
      const std::size_t written_bytes = state.entry->value.size() + run.changed_page_bytes();
      if (state.key.size() + written_bytes > kMostRenewedBytes) return false;
      bytes += 3 * state.key.size() + written_bytes + kOverheadBytes;
      const std::uint64_t gained_ms = expiry_ms - std::min(expiry_ms, before.expires_at_ms);
      is_urgent = is_urgent && now_ms + kUrgentPart * gained_ms >= expiry_ms && gained_ms > 0;
    }
    return bytes == 0 || disk_->take(bytes, is_urgent);
  }

 private:
  struct Before {
    bool exists = false;
    std::size_t value_bytes = 0;
    std::uint64_t expires_at_ms = 0;
  };

  static std::size_t bytes_of(const StoredEntry& entry) noexcept {
    const std::optional<base::Head> head = base::head_in(entry);
    return head ? head->flat_bytes : entry.value.size();
  }

  /// True if the changes free at least kOverheadBytes for each entry. Smaller gains would use up a disk's reserve.
  bool shrinks(const base::TransactionRun& run) const noexcept {
    std::size_t freed = 0;
    std::size_t added = 0;
    for (std::size_t i = 0; i < before_.size(); ++i) {
      const base::TransactionRun::KeyState& state = run.keys()[i];
      if (!state.is_changed) continue;
      freed += before_[i].exists ? state.key.size() + before_[i].value_bytes : 0;
      added += kOverheadBytes + (state.entry ? state.key.size() + bytes_of(*state.entry) : 0);
    }
    return freed > added;
  }

  /// Of key and value together.
  static constexpr std::size_t kMostRenewedBytes = 1024;
  /// The log also gets the old and the new key of the expiry, and the state of the partition.
  static constexpr std::size_t kOverheadBytes = 256;
  /// A renewal is urgent if it gains a sixth of its TTL. Libraries renew after a fifth or more.
  static constexpr std::uint64_t kUrgentPart = 6;

  RenewalBudget* disk_;
  std::vector<Before> before_;
};

}  // namespace dht::replica
