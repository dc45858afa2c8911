// ContendedKeys: the keys on which the work of one node or client has lately lost. Further work on them claims its keys
// at once. Otherwise each call would wait twice behind all holders, only to lose. It is a hint, and may forget a key.
//
// Thread rule: may be used from any thread.
#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <functional>
#include <span>
#include <string_view>

#include <dht/scheduler.h>
#include <dht/transaction.h>

namespace dht::base {

class ContendedKeys {
 public:
  static constexpr std::chrono::seconds kRetention{5};

  static std::size_t hash_of(std::string_view key) noexcept { return std::hash<std::string_view>{}(key); }

  void add(std::size_t key_hash, Instant now) noexcept {
    Slot& slot = slots_[key_hash % kSlots];
    slot.key_hash = key_hash;
    slot.until = now + kRetention;
    last_until_ = now + kRetention;
  }

  bool has_key_of(std::span<const TransactionStep> steps, Instant now) const noexcept {
    if (now >= last_until_.load()) return false;
    return std::ranges::any_of(steps, [&](const TransactionStep& step) {
      const std::size_t key_hash = hash_of(step.key);
      const Slot& slot = slots_[key_hash % kSlots];
      return slot.key_hash == key_hash && now < slot.until.load();
    });
  }

 private:
  static constexpr std::size_t kSlots = 256;

  struct Slot {
    std::atomic<std::size_t> key_hash = 0;
    std::atomic<Instant> until{};
  };

  std::array<Slot, kSlots> slots_{};
  std::atomic<Instant> last_until_{};
};

}  // namespace dht::base
