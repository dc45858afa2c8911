// NameIndex: numbers distinct names in the order in which they are added, and finds them in constant time. It borrows
// the names. Its hash has a random seed, because clients choose them.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <bit>
#include <bitset>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <optional>
#include <random>
#include <string_view>
#include <vector>

#include "base/assert.h"
#include "base/hash.h"

namespace dht::base {

class NameIndex {
 public:
  /// At most `capacity` names may be added.
  explicit NameIndex(std::size_t capacity) : cells_(capacity <= 1 ? 0 : std::bit_ceil(2 * capacity)) {
    names_.reserve(capacity);
  }

  /// Returns the number of the name, which may have been added before.
  std::size_t add(std::string_view name) {
    filter_[filter_bit_of(name)] = true;
    if (cells_.empty()) {
      if (names_.empty()) names_.push_back(name);
      DHT_ASSERT(names_.front() == name);
      return 0;
    }
    const std::uint64_t hash = hash_(name);
    Cell& cell = cells_[place_of(name, hash)];
    if (cell.count == 0) {
      DHT_ASSERT(2 * names_.size() < cells_.size());
      names_.push_back(name);
      cell = {tag_of(hash), static_cast<std::uint32_t>(names_.size())};
    }
    return cell.count - 1;
  }

  /// Far cheaper than `find`, and rarely true for another name while there are few names.
  [[gnu::always_inline]] bool may_contain(std::string_view name) const noexcept { return filter_[filter_bit_of(name)]; }

  std::optional<std::size_t> find(std::string_view name) const noexcept {
    if (!may_contain(name)) return std::nullopt;
    if (cells_.empty()) return names_.front() == name ? std::optional<std::size_t>(0) : std::nullopt;
    const Cell& cell = cells_[place_of(name, hash_(name))];
    return cell.count == 0 ? std::nullopt : std::optional<std::size_t>(cell.count - 1);
  }

  const std::vector<std::string_view>& names() const noexcept { return names_; }

  static const SeededHash& process_hash() {
    static const SeededHash kHash = [] {
      std::random_device random;
      return SeededHash(std::uniform_int_distribution<std::uint64_t>()(random));
    }();
    return kHash;
  }

 private:
  static constexpr unsigned kFilterBitsLog2 = 12;

  struct Cell {
    std::uint32_t tag = 0;
    std::uint32_t count = 0;  ///< the number of the name plus one; zero if the cell is free
  };

  /// Takes the ends of the name, where the names of a collection usually differ.
  [[gnu::always_inline]] static std::size_t filter_bit_of(std::string_view name) noexcept {
    std::uint32_t first = name.empty() ? 0 : static_cast<std::uint8_t>(name.front());
    std::uint32_t last = name.empty() ? 0 : static_cast<std::uint8_t>(name.back());
    if (name.size() >= sizeof last) {
      std::memcpy(&first, name.data(), sizeof first);
      std::memcpy(&last, name.data() + name.size() - sizeof last, sizeof last);
    }
    return ((std::uint64_t{first} << 32U | last) * 0x9E3779B97F4A7C15U) >> (64 - kFilterBitsLog2);
  }
  static std::uint32_t tag_of(std::uint64_t hash) noexcept { return static_cast<std::uint32_t>(hash >> 32U); }

  /// The cell that has the name, or else the free cell for it.
  std::size_t place_of(std::string_view name, std::uint64_t hash) const noexcept {
    for (std::size_t at = hash;; ++at) {
      at &= cells_.size() - 1;
      const Cell& cell = cells_[at];
      if (cell.count == 0 || (cell.tag == tag_of(hash) && names_[cell.count - 1] == name)) return at;
    }
  }

  SeededHash hash_ = process_hash();
  std::bitset<std::size_t{1} << kFilterBitsLog2> filter_;
  std::vector<Cell> cells_;  ///< empty for a single name
  std::vector<std::string_view> names_;
};

}  // namespace dht::base
