// IndexedCollection: a decoded hash, set or sorted set (model/collection.h). It finds elements by name, rank and
// score without parsing the others. A change moves only the index, which has five bytes for each element. Copies share
// the bytes of the decoded value.
//
// Thread rule: plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "model/collection.h"
#include "model/sorted_set.h"

namespace dht::base {

class IndexedCollection {
 public:
  /// Moves the bytes out of `value` if it is a collection. Otherwise, or if it throws, `value` is kept.
  static std::optional<IndexedCollection> take(Value& value);

  ValueType type() const noexcept { return type_; }
  std::size_t size() const noexcept { return offsets_.size(); }
  /// The size of the stored form.
  std::size_t value_bytes() const noexcept { return item_bytes_ + kCollectionOverheadBytes; }
  /// The memory that this object needs beyond `value_bytes`.
  std::size_t overhead_bytes() const noexcept;

  /// A rank is a position in the stored form. The views are valid until the next change.
  Element at(std::size_t rank) const noexcept { return element_at(offsets_[rank]); }
  /// Returns the first rank from `begin` on that has this name. A program may have stored a name twice.
  std::optional<std::size_t> rank_of(std::string_view name, std::size_t begin = 0) const noexcept;
  /// Only for a sorted set.
  RankRange ranks_within(ScoreRange scores) const noexcept;
  /// The stored form of these elements, or nullopt if the range is empty.
  std::optional<std::string> encode(RankRange ranks) const;
  std::string encode() const { return encode({0, size()}).value_or(""); }

  /// After this call, `insert` and `replace` cannot throw for the elements of `added`.
  void reserve_for(const Collection& added);

  // The bytes of `element` must not belong to this object.

  /// Adds the element at the end, or in a sorted set at the rank of its score.
  void insert(const Element& element);
  /// The element must have the same name, and belong at the same rank.
  void replace(std::size_t rank, const Element& element);
  void erase(RankRange ranks) noexcept;
  /// Frees the bytes of erased and replaced elements once they exceed about a quarter of the value.
  void compact() noexcept;

 private:
  explicit IndexedCollection(ValueType type) noexcept : type_(type) {}

  Element element_at(std::uint32_t offset) const noexcept;
  std::uint32_t append(std::string_view items);

  ValueType type_;
  std::shared_ptr<const std::string> original_;
  std::string appended_;                ///< the items of new elements; its offsets follow those of `original_`
  std::vector<std::uint32_t> offsets_;  ///< by rank
  std::string fingerprints_;            ///< by rank: one byte of the name's hash, so that memchr finds the candidates
  std::size_t item_bytes_ = 0;
};

}  // namespace dht::base
