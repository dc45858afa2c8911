// SlotUse: which hash slots a command uses: none, one, or several.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <dht/partitioner.h>

#include "access/database.h"

namespace dhtd::redis {

class SlotUse {
 public:
  SlotUse() = default;
  static SlotUse of(access::Database database, std::string_view key) { return SlotUse(database.slot_of(key)); }
  static SlotUse several() noexcept { return SlotUse(kSeveral); }
  /// No slot, but the command waits for all earlier commands on keys: a subscriber may read what they write.
  static SlotUse after_all() noexcept { return SlotUse(kAfterAll); }

  void add(SlotUse other) noexcept {
    if (other.has_slots() && other.slot_ != slot_) slot_ = slot_ == kNone ? other.slot_ : kSeveral;
  }
  bool is_several() const noexcept { return slot_ == kSeveral; }
  std::optional<std::uint32_t> only_slot() const noexcept {
    return slot_ < kNone ? std::optional(slot_) : std::nullopt;
  }
  /// True if a later command must wait for this one. A command on several slots always runs alone.
  bool conflicts_with(SlotUse later) const noexcept {
    return is_several() || later.is_several() || (has_slots() && (slot_ == later.slot_ || later.slot_ == kAfterAll));
  }

 private:
  static constexpr std::uint32_t kNone = dht::kHashSlots;
  static constexpr std::uint32_t kSeveral = kNone + 1;
  static constexpr std::uint32_t kAfterAll = kNone + 2;

  explicit SlotUse(std::uint32_t slot) noexcept : slot_(slot) {}
  bool has_slots() const noexcept { return slot_ != kNone && slot_ != kAfterAll; }

  std::uint32_t slot_ = kNone;
};

}  // namespace dhtd::redis
