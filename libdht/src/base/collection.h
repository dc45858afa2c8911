// Collection: a hash or set inside a value. The value is a mark of 16 bytes, the items, and the CRC32C of both. An item
// is a varint and that many bytes. A field is two items, and a member is one. Stored data has this form, so it never
// changes.
//
// Thread rule: plain values. Views borrow the bytes of the value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

#include <dht/collections.h>

#include "base/varint.h"

namespace dht::base {

inline constexpr std::string_view kHashMark = "\377dht-fields/hash";
inline constexpr std::string_view kSetMark = "\377dht-members/set";
/// The mark and the checksum.
inline constexpr std::size_t kCollectionOverheadBytes = 20;

inline void append_item(std::string& out, std::string_view item) {
  wire::append_varint(out, item.size());
  out.append(item);
}

/// Removes the first item from `bytes`. Returns nullopt if there is no complete one.
inline std::optional<std::string_view> take_item(std::string_view& bytes) noexcept {
  std::uint64_t size = 0;
  // Most items are short, and every use of a collection walks over all of them.
  if (!bytes.empty() && static_cast<std::uint8_t>(bytes.front()) < 0x80) {
    size = static_cast<std::uint8_t>(bytes.front());
    bytes.remove_prefix(1);
  } else if (!wire::take_varint(bytes, size)) {
    return std::nullopt;
  }
  if (size > bytes.size()) return std::nullopt;
  const std::string_view item(bytes.data(), size);
  bytes.remove_prefix(size);
  return item;
}

/// A field, or a member, whose value is empty.
struct Element {
  std::string_view name{};
  std::string_view value{};
  std::string_view bytes{};  ///< its items
};

/// Returns the items of a value that has the mark of `type` and the right checksum. They may still be malformed.
std::optional<std::string_view> checked_items(std::string_view value, ValueType type) noexcept;

/// Calls `visit` with each Element. Returns false if the items are malformed.
bool walk_items(std::string_view items, ValueType type, auto visit) {
  while (!items.empty()) {
    const char* const first = items.data();
    const auto name = take_item(items);
    const auto value = type == ValueType::hash ? take_item(items) : std::string_view();
    if (!name || !value) return false;
    visit(Element{*name, *value, {first, items.data()}});
  }
  return true;
}

class Collection {
 public:
  class Iterator {
   public:
    Iterator(std::string_view items, ValueType type) noexcept : rest_(items), type_(type) { ++*this; }

    const Element& operator*() const noexcept { return element_; }
    Iterator& operator++() noexcept {
      const std::string_view from = rest_;
      element_.name = take_item(rest_).value_or("");
      if (type_ == ValueType::hash) element_.value = take_item(rest_).value_or("");
      element_.bytes = from.substr(0, from.size() - rest_.size());
      return *this;
    }
    bool operator==(std::default_sentinel_t /*end*/) const noexcept { return element_.bytes.empty(); }

   private:
    std::string_view rest_;
    ValueType type_;
    Element element_;
  };

  /// Has no elements, like an absent key.
  explicit Collection(ValueType type) noexcept : type_(type) {}
  /// Returns nullopt if the value is a string.
  static std::optional<Collection> in(std::string_view value) noexcept {
    return value.starts_with(kHashMark.front()) ? parse(value) : std::nullopt;
  }
  /// Returns nullopt if the value has another type. An absent value has every type.
  static std::optional<Collection> in(std::optional<std::string_view> value, ValueType type) noexcept;

  ValueType type() const noexcept { return type_; }
  std::size_t size() const noexcept { return size_; }
  std::string_view items() const noexcept { return items_; }
  /// The elements are in the order in which they were added.
  Iterator begin() const noexcept { return {items_, type_}; }
  static std::default_sentinel_t end() noexcept { return {}; }
  /// Returns the value of the element with this name.
  std::optional<std::string_view> find(std::string_view name) const noexcept;

 private:
  static std::optional<Collection> parse(std::string_view value) noexcept;

  ValueType type_;
  std::string_view items_;
  std::size_t size_ = 0;
};

class CollectionWriter {
 public:
  explicit CollectionWriter(ValueType type, std::size_t expected_item_bytes = 0);

  /// A set ignores `value`. The caller adds each name once.
  void add(std::string_view name, std::string_view value = {});
  /// Adds whole elements of a collection of the same type.
  void add_items(std::string_view items) { bytes_.append(items); }
  /// Returns the value, or nullopt if there is no element.
  std::optional<std::string> finish() &&;

 private:
  ValueType type_;
  std::string bytes_;
};

}  // namespace dht::base
