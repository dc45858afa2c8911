// Collection: a hash, set, sorted set or sequence inside a value. The value is a mark of 16 bytes, the items, and the
// CRC32C of both. An item is a varint and that many bytes. A field is two items, a member of a set is one, and a member
// of a sorted set is followed by its score. Stored data has this form, so it never changes.
//
// Thread rule: plain values. Views borrow the bytes of the value.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

#include <dht/collections.h>

#include "base/varint.h"

namespace dht::base {

inline constexpr ValueType kLastValueType = ValueType::queue;
/// By ValueType. All begin with the same byte.
inline constexpr auto kCollectionMarks =
    std::to_array<std::string_view>({"", "\377dht-fields/hash", "\377dht-members/set", "\377dht-scores/zset",
                                     "\377dht-ranked/list", "\377dht-ids/stream1", "\377dht-jobs/queue1"});
constexpr std::string_view mark_of(ValueType type) noexcept { return kCollectionMarks[static_cast<std::size_t>(type)]; }
/// Looks at neither the items nor the checksum.
ValueType type_by_mark(std::string_view value) noexcept;

/// The elements of a *sequence* are the items of its Tree: pairs of a name and a value. In a list all names are empty,
/// and in the other sequences they ascend.
constexpr bool is_sequence(ValueType type) noexcept { return type >= ValueType::list; }
/// True for an element that is no entry of a stream, and no job of a queue.
constexpr bool is_bookkeeping(std::string_view name_in_sequence) noexcept {
  return !name_in_sequence.empty() && static_cast<std::uint8_t>(name_in_sequence.front()) < 'a';
}

/// The mark and the checksum.
inline constexpr std::size_t kCollectionOverheadBytes = 20;

inline void append_item(std::string& out, std::string_view item) {
  wire::append_varint(out, item.size());
  out.append(item);
}

inline std::size_t size_of_item(std::string_view item) noexcept {
  std::size_t bytes = item.size() + 1;
  for (std::size_t rest = item.size() >> 7U; rest != 0; rest >>= 7U)
    ++bytes;
  return bytes;
}

/// Removes the first item from `bytes`. Returns nullopt if there is no complete one.
inline std::optional<std::string_view> take_item(std::string_view& bytes) noexcept {
  std::uint64_t size = 0;
  if (!wire::take_varint(bytes, size) || size > bytes.size()) return std::nullopt;
  const std::string_view item(bytes.data(), size);
  bytes.remove_prefix(size);
  return item;
}

inline constexpr std::size_t kScoreBytes = 8;

/// IEEE 754, little-endian.
inline std::string encode_score(double score) {
  std::string bytes;
  for (auto bits = std::bit_cast<std::uint64_t>(score); bytes.size() < kScoreBytes; bits >>= 8U)
    bytes += static_cast<char>(bits);
  return bytes;
}

/// `bytes` must have kScoreBytes.
inline double decode_score(std::string_view bytes) noexcept {
  const auto byte = [bytes](unsigned at) { return std::uint64_t{static_cast<std::uint8_t>(bytes[at])} << (8 * at); };
  return std::bit_cast<double>(byte(0) | byte(1) | byte(2) | byte(3) | byte(4) | byte(5) | byte(6) | byte(7));
}

/// A field, or a member. The value of a member is its encoded score, or empty in a set.
struct Element {
  std::string_view name{};
  std::string_view value{};
  std::string_view bytes{};  ///< its items
};

/// Returns the items of a value that has the mark of `type` and the right checksum. They may still be malformed.
std::optional<std::string_view> checked_items(std::string_view value, ValueType type) noexcept;

/// Returns the first element, whose `bytes` are empty if it is malformed.
Element first_element(std::string_view items, ValueType type) noexcept;

/// The same, and fast for short items: every use of a collection walks over all of them.
[[gnu::always_inline]] inline Element front_of(std::string_view items, ValueType type) noexcept {
  const std::size_t name_size = items.empty() ? 0 : static_cast<std::uint8_t>(items[0]);
  if (name_size < 0x80 && name_size + 1 < items.size()) {
    const char* const name = items.data() + 1;
    if (type == ValueType::set) return {{name, name_size}, {}, {items.data(), name_size + 1}};
    const std::size_t value_size = static_cast<std::uint8_t>(name[name_size]);
    if (const std::size_t size = name_size + value_size + 2; value_size < 0x80 && size <= items.size())
      return {{name, name_size}, {name + name_size + 1, value_size}, {items.data(), size}};
  }
  const Element element = first_element(items, type);
  return {element.name, element.value, element.bytes};
}

/// Calls `visit` with each Element. Returns false if the items are malformed.
[[gnu::flatten]] bool walk_items(std::string_view items, ValueType type, auto visit) {
  while (!items.empty()) {
    const Element element = front_of(items, type);
    if (element.bytes.empty()) return false;
    items.remove_prefix(element.bytes.size());
    visit(element);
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
      element_ = front_of(rest_, type_);
      rest_.remove_prefix(element_.bytes.size());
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
    return value.starts_with(mark_of(ValueType::hash).front()) ? parse(value) : std::nullopt;
  }
  /// Returns nullopt if the value has another type. An absent value has every type.
  static std::optional<Collection> in(std::optional<std::string_view> value, ValueType type) noexcept;

  ValueType type() const noexcept { return type_; }
  std::size_t size() const noexcept { return size_; }
  /// The size without the bookkeeping.
  std::size_t length() const noexcept;
  std::string_view items() const noexcept { return items_; }
  /// The elements are in the order in which they were added. A sorted set is ordered by score, and then by name.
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
  std::size_t bytes() const noexcept { return bytes_.size(); }
  /// Returns the value, or nullopt if there is no element.
  std::optional<std::string> finish() &&;

 private:
  ValueType type_;
  std::string bytes_;
};

}  // namespace dht::base
