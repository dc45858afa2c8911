// The keys and the tally with which a partition stores its trees. They are a part of the disk format, so the checks
// read them without the replica's code.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include <dht/testing/simulated_disk.h>

#include "base/varint.h"
#include "model/reserved_keys.h"

namespace dht::testing::simulation {

inline constexpr std::string_view kStoredTallyKey = "\377dht-transaction-tally";
/// The number of the entry follows as decimal text.
inline constexpr std::string_view kStoredGarbagePrefix = "\377dht-transaction-g";

/// True for a page, a garbage entry and the tally.
inline bool is_hidden_tree_key(std::string_view key) noexcept {
  return key.starts_with(base::kPageKeyPrefix) || key.starts_with(kStoredGarbagePrefix) || key == kStoredTallyKey;
}

struct StoredTally {
  std::uint64_t pages = 0;
  std::uint64_t first_garbage = 0;
  std::uint64_t next_garbage = 0;
};

/// An absent tally has zeros. Returns nullopt if it is malformed.
inline std::optional<StoredTally> tally_in(const SimulatedDisk::Entries& entries) {
  StoredTally tally;
  const auto stored = entries.find(kStoredTallyKey);
  if (stored == entries.end()) return tally;
  std::string_view bytes = stored->second.value.view();
  const bool is_whole = wire::take_varint(bytes, tally.pages) && wire::take_varint(bytes, tally.first_garbage) &&
                        wire::take_varint(bytes, tally.next_garbage);
  return is_whole && bytes.empty() && tally.first_garbage <= tally.next_garbage ? std::optional(tally) : std::nullopt;
}

}  // namespace dht::testing::simulation
