// Paging: when a collection is stored as a tree, where its pages come from, and the limits of large collections.
//
// Thread rule: plain values. A PageStore has the rule of its run.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <dht/collections.h>

namespace dht::base {

struct PageName;

/// Every page has the key of its collection in its own key.
inline constexpr std::size_t kLongestPagedKeyBytes = 1024;
inline constexpr std::size_t kLongestNameBytes = std::size_t{1} << 20U;
// Of a transaction in one partition.
inline constexpr std::size_t kMostReadPageBytes = std::size_t{64} << 20U;
inline constexpr std::size_t kMostChangedPageBytes = std::size_t{32} << 20U;

/// For a whole collection or a range that is read, and for an edit.
constexpr std::size_t most_collection_bytes(std::size_t max_value_bytes) noexcept {
  return std::max(kMaxCollectionReadBytes, max_value_bytes);
}
/// For a whole collection that is stored at once.
constexpr std::size_t most_loaded_bytes(std::size_t max_value_bytes) noexcept {
  return std::max(kMaxCollectionLoadBytes, max_value_bytes);
}

/// True if a collection may be stored as a tree, once the cluster allows that. The pages of a larger flat value might
/// not fit into one change.
constexpr bool fits_tree(std::string_view key, std::size_t stored_bytes) noexcept {
  return key.size() <= kLongestPagedKeyBytes && stored_bytes <= kMaxCollectionLoadBytes;
}

class PageStore {
 public:
  /// Nullopt if the page is not at hand, or is newer than `head_version`.
  virtual std::optional<std::string> read(const PageName& page, Version head_version) = 0;
  /// See `PageSource::note_neighbours`.
  virtual void note_neighbours(std::string_view /*owner*/, std::span<const std::uint64_t> /*pages*/) {}

 protected:
  ~PageStore() = default;
};

struct Paging {
  /// A larger collection is a tree, whose leaves have a quarter of this size. A lower limit of values replaces it.
  std::size_t flat_bytes = kFlatCollectionBytes;
  bool is_allowed = false;  ///< false: no new tree is stored, and a collection has the limit of a value
  /// The run's changes are never stored. So it makes trees in any case, and a missing page is no error.
  bool is_copy = false;
  PageStore* store = nullptr;
};

}  // namespace dht::base
