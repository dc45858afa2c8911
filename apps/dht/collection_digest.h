// CollectionDigest: tells whether two collections have the same elements. Their order and their division into slices do
// not matter, because a tree stores the elements in an order of its own. Only in a list does the order count.
//
// Thread rule: a plain value.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/hash.h"
#include "model/collection.h"

namespace dht_tool {

class CollectionDigest {
 public:
  /// Adds the elements of a flat form. Returns false for any other value.
  bool add(std::string_view value) noexcept {
    const std::optional<dht::base::Collection> collection = dht::base::Collection::in(value);
    if (!collection) return false;
    const dht::base::SeededHash hash(static_cast<std::uint64_t>(collection->type()));
    const bool is_list = collection->type() == dht::ValueType::list;
    for (const dht::base::Element& element : *collection) {
      sum_ += hash(element.bytes) * (is_list ? 2 * elements_ + 1 : 1);
      ++elements_;
    }
    return true;
  }
  std::uint64_t elements() const noexcept { return elements_; }
  bool operator==(const CollectionDigest&) const = default;

 private:
  std::uint64_t elements_ = 0;
  std::uint64_t sum_ = 0;
};

inline bool is_same_value(std::string_view one, std::string_view other) noexcept {
  if (one == other) return true;
  CollectionDigest of_one;
  CollectionDigest of_other;
  return one.size() == other.size() && of_one.add(one) && of_other.add(other) && of_one == of_other;
}

}  // namespace dht_tool
