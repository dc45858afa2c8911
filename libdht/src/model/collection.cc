#include "model/collection.h"

#include <algorithm>
#include <cmath>
#include <cstring>
#include <ranges>
#include <utility>

#include "base/crc32c.h"

namespace dht::base {
namespace {

constexpr std::size_t kMarkBytes = 16;
constexpr std::size_t kChecksumBytes = 4;
static_assert(kCollectionMarks.size() == static_cast<std::size_t>(kLastValueType) + 1);
static_assert(std::ranges::all_of(kCollectionMarks | std::views::drop(1),
                                  [](std::string_view mark) { return mark.size() == kMarkBytes; }));
static_assert(kMarkBytes + kChecksumBytes == kCollectionOverheadBytes);

/// Little-endian.
std::string checksum_of(std::string_view bytes) {
  std::string checksum;
  for (std::uint32_t crc = crc32c(bytes); checksum.size() < kChecksumBytes; crc >>= 8U)
    checksum += static_cast<char>(crc);
  return checksum;
}

/// Returns the number of members, or zero if the items are malformed or out of order.
std::size_t count_sorted_members(std::string_view items) noexcept {
  std::size_t count = 0;
  bool is_valid = true;
  std::pair<double, std::string_view> last;
  const bool is_whole = walk_items(items, ValueType::sorted_set, [&](const Element& member) {
    const double score = member.value.size() == kScoreBytes ? decode_score(member.value) : std::nan("");
    is_valid &=
        count++ == 0 ? !std::isnan(score) : last.first < score || (last.first == score && last.second < member.name);
    last = {score, member.name};
  });
  return is_whole && is_valid ? count : 0;
}

/// The same for a sequence.
std::size_t count_sequence(std::string_view items, ValueType type) noexcept {
  std::size_t count = 0;
  bool is_valid = true;
  std::string_view last;
  const bool is_whole = walk_items(items, ValueType::hash, [&](const Element& element) {
    is_valid &= type == ValueType::list ? element.name.empty() : last < element.name;
    last = element.name;
    ++count;
  });
  return is_whole && is_valid ? count : 0;
}

std::size_t count_elements(std::string_view items, ValueType type) noexcept {
  if (is_sequence(type)) return count_sequence(items, type);
  if (type == ValueType::sorted_set) return count_sorted_members(items);
  std::size_t count = 0;
  return walk_items(items, type, [&count](const Element&) { ++count; }) ? count : 0;
}

}  // namespace

ValueType type_by_mark(std::string_view value) noexcept {
  if (value.size() < kMarkBytes) return ValueType::string;
  for (std::size_t type = 1; type < kCollectionMarks.size(); ++type) {
    if (std::memcmp(value.data(), kCollectionMarks[type].data(), kMarkBytes) == 0) return static_cast<ValueType>(type);
  }
  return ValueType::string;
}

std::optional<std::string_view> checked_items(std::string_view value, ValueType type) noexcept {
  if (!value.starts_with(mark_of(type)) || value.size() <= kCollectionOverheadBytes) return std::nullopt;
  const std::string_view checked = value.substr(0, value.size() - kChecksumBytes);
  return value.ends_with(checksum_of(checked)) ? std::optional(checked.substr(kMarkBytes)) : std::nullopt;
}

Element first_element(std::string_view items, ValueType type) noexcept {
  std::string_view rest = items;
  const auto name = take_item(rest);
  const auto value = type != ValueType::set ? take_item(rest) : std::string_view();
  return name && value ? Element{*name, *value, items.substr(0, items.size() - rest.size())} : Element();
}

std::optional<Collection> Collection::parse(std::string_view value) noexcept {
  const ValueType type = type_by_mark(value);
  if (type == ValueType::string) return std::nullopt;
  const std::optional<std::string_view> items = checked_items(value, type);
  const std::size_t size = items ? count_elements(*items, type) : 0;
  if (size == 0) return std::nullopt;
  Collection collection(type);
  collection.items_ = *items;
  collection.size_ = size;
  return collection;
}

std::optional<Collection> Collection::in(std::optional<std::string_view> value, ValueType type) noexcept {
  const std::optional<Collection> found = value ? in(*value) : Collection(type);
  return found && found->type() == type ? found : std::nullopt;
}

std::size_t Collection::length() const noexcept {
  std::size_t length = size_;
  if (!is_sequence(type_)) return length;
  for (auto at = begin(); at != end() && is_bookkeeping((*at).name); ++at)
    --length;
  return length;
}

std::optional<std::string_view> Collection::find(std::string_view name) const noexcept {
  for (const Element& element : *this) {
    if (element.name == name) return element.value;
  }
  return std::nullopt;
}

CollectionWriter::CollectionWriter(ValueType type, std::size_t expected_item_bytes) : type_(type) {
  bytes_.reserve(kMarkBytes + expected_item_bytes + kChecksumBytes);
  bytes_.append(mark_of(type));
}

void CollectionWriter::add(std::string_view name, std::string_view value) {
  append_item(bytes_, name);
  if (type_ != ValueType::set) append_item(bytes_, value);
}

std::optional<std::string> CollectionWriter::finish() && {
  if (bytes_.size() == kMarkBytes) return std::nullopt;
  bytes_.append(checksum_of(bytes_));
  return std::move(bytes_);
}

}  // namespace dht::base
