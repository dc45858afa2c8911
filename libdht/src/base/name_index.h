// NameIndex: numbers distinct names in the order in which they are added, and finds them in constant time. It borrows
// the names. Its hash has a random seed, because clients choose them.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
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
  explicit NameIndex(std::size_t capacity)
      : cells_(capacity <= 1 ? 0 : std::bit_ceil(capacity * (capacity <= kFewNames ? 16 : 2))) {
    names_.reserve(capacity);
  }

  /// Returns the number of the name, which may have been added before.
  std::size_t add(std::string_view name) {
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

  std::optional<std::size_t> find(std::string_view name) const noexcept {
    if (cells_.empty()) {
      // The names of a collection often differ only at their ends.
      const bool may_match = !names_.empty() && names_.front().size() == name.size() &&
                             (name.empty() || names_.front().back() == name.back());
      return may_match && names_.front() == name ? std::optional<std::size_t>(0) : std::nullopt;
    }
    const Cell& cell = cells_[place_of(name, hash_(name))];
    return cell.count == 0 ? std::nullopt : std::optional<std::size_t>(cell.count - 1);
  }

  const std::vector<std::string_view>& names() const noexcept { return names_; }

 private:
  /// Their table is sparse, because most searches in it are for other names, and should end at once.
  static constexpr std::size_t kFewNames = 256;

  struct Cell {
    std::uint32_t tag = 0;
    std::uint32_t count = 0;  ///< the number of the name plus one; zero if the cell is free
  };

  static const SeededHash& process_hash() {
    static const SeededHash kHash = [] {
      std::random_device random;
      return SeededHash(std::uniform_int_distribution<std::uint64_t>()(random));
    }();
    return kHash;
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
  std::vector<Cell> cells_;  ///< empty for a single name
  std::vector<std::string_view> names_;
};

}  // namespace dht::base
