// OldIntent: an intent that has lasted so long that requests for its keys may fail. Servers tell each other about
// these intents, so the fingerprint of a key never changes.
//
// Thread rule: plain values and pure functions.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include <dht/partitioner.h>
#include <dht/types.h>

#include "base/crc32c.h"

namespace dht::base {

/// Well below the deadline of a request, so that every member knows the intent before a request fails.
inline constexpr std::chrono::seconds kOldIntentAge{1};
// The limits of one member's list.
inline constexpr std::size_t kMostOldIntents = 1024;
inline constexpr std::size_t kMostOldIntentKeys = 16384;

/// The hash slot of a key, followed by its CRC32C.
using KeyFingerprint = std::uint64_t;

constexpr KeyFingerprint first_fingerprint_in(std::uint32_t slot) noexcept { return std::uint64_t{slot} << 32U; }
inline KeyFingerprint key_fingerprint(std::string_view key) noexcept {
  return first_fingerprint_in(hash_slot(key)) | crc32c(key);
}

struct OldIntent {
  std::uint64_t transaction = 0;
  PartitionId partition = 0;
  PartitionId home = 0;
  std::uint64_t age_ms = 0;
  std::uint32_t key_count = 0;
  std::vector<KeyFingerprint> keys{};  ///< fewer than `key_count` if the list has reached kMostOldIntentKeys

  bool operator==(const OldIntent&) const = default;
};

}  // namespace dht::base
