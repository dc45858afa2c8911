// The bytes of one node of a Tree: its height, and then a key and a value for each item, as in a flat hash. A leaf has
// the height zero. The value of an inner item names a child. Its key is a lower bound of the child's keys, except in
// the first item. Stored data has this form, so it never changes.
//
// Thread rule: plain values and pure functions. Views borrow the bytes of the node.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "model/collection.h"

namespace dht::base {

using PageNumber = std::uint64_t;

/// The value of an inner item, as two varints.
struct Child {
  PageNumber page = 0;
  std::uint64_t count = 0;  ///< of the items in its leaves; zero if the value is malformed
};

inline Child child_of(const Element& item) noexcept {
  std::string_view value = item.value;
  Child child;
  const bool is_whole = wire::take_varint(value, child.page) && wire::take_varint(value, child.count);
  return is_whole && value.empty() ? child : Child();
}

inline std::string encode_child(Child child) {
  std::string value;
  wire::append_varint(value, child.page);
  wire::append_varint(value, child.count);
  return value;
}

inline std::string empty_node(unsigned height) { return {static_cast<char>(height)}; }
inline void append_to_node(std::string& node, std::string_view key, std::string_view value) {
  append_item(node, key);
  append_item(node, value);
}

// `node` must not be empty.

inline unsigned height_of(std::string_view node) noexcept { return static_cast<std::uint8_t>(node.front()); }

/// The `name` of each Element is the item's key.
class NodeItems {
 public:
  explicit NodeItems(std::string_view node) noexcept : items_(node.substr(1)) {}

  Collection::Iterator begin() const noexcept { return {items_, ValueType::hash}; }
  static std::default_sentinel_t end() noexcept { return {}; }

 private:
  std::string_view items_;
};

/// The number of items in the leaves of this node. Nullopt if the node is malformed.
inline std::optional<std::uint64_t> count_below(std::string_view node) noexcept {
  const bool is_leaf = height_of(node) == 0;
  std::uint64_t count = 0;
  bool has_bad_child = false;
  const bool is_whole = walk_items(node.substr(1), ValueType::hash, [&](const Element& item) {
    const std::uint64_t more = is_leaf ? 1 : child_of(item).count;
    has_bad_child |= more == 0 || __builtin_add_overflow(count, more, &count);
  });
  return is_whole && !has_bad_child ? std::optional(count) : std::nullopt;
}

}  // namespace dht::base
