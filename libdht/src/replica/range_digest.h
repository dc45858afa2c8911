// Digest: the digest of a range of entries, by which two copies are compared. It covers all parts of the entries.
//
// Thread rule: plain values.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string_view>

#include <dht/storage.h>

#include "base/sip_hash.h"

namespace dht::replica {

/// The most keys and values in one range of a regular scrub.
inline constexpr std::size_t kScrubChunkBytes = std::size_t{16} * 1024;

/// A scan costs mostly by the entry, so a range of tiny entries has fewer bytes.
inline std::size_t scrub_chunk_bytes(const StorageStatistics& partition) noexcept {
  constexpr std::uint64_t kEntries = 64;
  const std::uint64_t entry_bytes = partition.bytes / (partition.entries + 1) + 1;
  return static_cast<std::size_t>(std::min<std::uint64_t>(kEntries * entry_bytes, kScrubChunkBytes));
}

class Digest {
 public:
  Digest() noexcept : hash_(kKey0, kKey1) {}
  void add(std::string_view key, const StoredEntry& entry) noexcept {
    hash_.add(std::uint64_t{key.size()});
    hash_.add(key);
    hash_.add(entry.version);
    hash_.add(entry.copy_of.value);
    hash_.add(entry.expires_at_ms);
    hash_.add(std::uint64_t{entry.value.view().size()});
    hash_.add(entry.value.view());
  }
  std::uint64_t finish() noexcept { return hash_.finish(); }

 private:
  static constexpr std::uint64_t kKey0 = 0x6c69626468742d31U;
  static constexpr std::uint64_t kKey1 = 0x72616e6765733031U;
  base::SipHash hash_;
};

}  // namespace dht::replica
