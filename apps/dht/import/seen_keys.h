// SeenKeys: finds the keys that a file has twice. It keeps 88 bits of hash for each key, so its memory does not grow
// with the length of the keys. The table is flat, because an allocation for each key is slow.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

namespace dht_tool {

class SeenKeys {
 public:
  /// Returns the line that had the key first, or nullopt if the key is new. Lines count from 1.
  std::optional<std::uint64_t> add(std::string_view key, std::uint64_t line);

 private:
  static constexpr unsigned kChecksumBits = 24;
  static constexpr unsigned kLineBits = 40;
  struct Slot {
    std::uint64_t hash = 0;
    std::uint64_t checksum : kChecksumBits = 0;
    std::uint64_t line : kLineBits = 0;  ///< zero if the slot is free
  };

  /// Returns the slot with the same hash and checksum, or else a free one.
  Slot& find(const Slot& wanted) noexcept;
  void grow();

  std::vector<Slot> slots_ = std::vector<Slot>(16);  ///< a power of two; at least a quarter is free
  std::size_t keys_ = 0;
};

}  // namespace dht_tool
