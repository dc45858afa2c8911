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

  void add(SlotUse other) noexcept {
    if (other.slot_ != kNone && other.slot_ != slot_) slot_ = slot_ == kNone ? other.slot_ : kSeveral;
  }
  bool is_several() const noexcept { return slot_ == kSeveral; }
  std::optional<std::uint32_t> only_slot() const noexcept {
    return slot_ < kNone ? std::optional(slot_) : std::nullopt;
  }
  /// True if two commands must run one after the other. A command on several slots always runs alone.
  bool conflicts_with(SlotUse other) const noexcept {
    return is_several() || other.is_several() || (slot_ == other.slot_ && slot_ != kNone);
  }

 private:
  static constexpr std::uint32_t kNone = dht::kHashSlots;
  static constexpr std::uint32_t kSeveral = kNone + 1;

  explicit SlotUse(std::uint32_t slot) noexcept : slot_(slot) {}

  std::uint32_t slot_ = kNone;
};

}  // namespace dhtd::redis
