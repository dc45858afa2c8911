#include "import/seen_keys.h"

#include <utility>

#include <dht/export_format.h>

namespace dht_tool {

std::optional<std::uint64_t> SeenKeys::add(std::string_view key, std::uint64_t line) {
  if (keys_ >= slots_.size() / 4 * 3) grow();
  const Slot added{.hash = std::hash<std::string_view>{}(key),
                   .checksum = dht::extend_export_checksum(0, key) % (1U << kChecksumBits),
                   .line = line % (std::uint64_t{1} << kLineBits)};
  Slot& slot = find(added);
  if (slot.line != 0) return std::uint64_t{slot.line};
  slot = added;
  ++keys_;
  return std::nullopt;
}

SeenKeys::Slot& SeenKeys::find(const Slot& wanted) noexcept {
  for (std::size_t at = wanted.hash;; ++at) {
    Slot& slot = slots_[at & (slots_.size() - 1)];
    if (slot.line == 0 || (slot.hash == wanted.hash && slot.checksum == wanted.checksum)) return slot;
  }
}

void SeenKeys::grow() {
  const std::vector<Slot> old_slots = std::exchange(slots_, std::vector<Slot>(2 * slots_.size()));
  for (const Slot& slot : old_slots) {
    if (slot.line != 0) find(slot) = slot;
  }
}

}  // namespace dht_tool
