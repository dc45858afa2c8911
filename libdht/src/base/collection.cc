#include "base/collection.h"

#include <utility>

#include "base/crc32c.h"

namespace dht::base {
namespace {

constexpr std::size_t kMarkBytes = 16;
constexpr std::size_t kChecksumBytes = 4;
static_assert(kHashMark.size() == kMarkBytes && kSetMark.size() == kMarkBytes && kHashMark[0] == kSetMark[0]);
static_assert(kMarkBytes + kChecksumBytes == kCollectionOverheadBytes);

/// Little-endian.
std::string checksum_of(std::string_view bytes) {
  std::string checksum;
  for (std::uint32_t crc = crc32c(bytes); checksum.size() < kChecksumBytes; crc >>= 8U)
    checksum += static_cast<char>(crc);
  return checksum;
}

}  // namespace

std::optional<std::string_view> checked_items(std::string_view value, ValueType type) noexcept {
  if (!value.starts_with(type == ValueType::hash ? kHashMark : kSetMark) || value.size() <= kCollectionOverheadBytes)
    return std::nullopt;
  const std::string_view checked = value.substr(0, value.size() - kChecksumBytes);
  return value.ends_with(checksum_of(checked)) ? std::optional(checked.substr(kMarkBytes)) : std::nullopt;
}

Element first_element(std::string_view items, ValueType type) noexcept {
  std::string_view rest = items;
  const auto name = take_item(rest);
  const auto value = type == ValueType::hash ? take_item(rest) : std::string_view();
  return name && value ? Element{*name, *value, items.substr(0, items.size() - rest.size())} : Element();
}

std::optional<Collection> Collection::parse(std::string_view value) noexcept {
  const ValueType type = value.starts_with(kHashMark) ? ValueType::hash : ValueType::set;
  const std::optional<std::string_view> items = checked_items(value, type);
  std::size_t size = 0;
  if (!items || !walk_items(*items, type, [&size](const Element&) { ++size; })) return std::nullopt;
  Collection collection(type);
  collection.items_ = *items;
  collection.size_ = size;
  return collection;
}

std::optional<Collection> Collection::in(std::optional<std::string_view> value, ValueType type) noexcept {
  const std::optional<Collection> found = value ? in(*value) : Collection(type);
  return found && found->type() == type ? found : std::nullopt;
}

std::optional<std::string_view> Collection::find(std::string_view name) const noexcept {
  for (const Element& element : *this) {
    if (element.name == name) return element.value;
  }
  return std::nullopt;
}

CollectionWriter::CollectionWriter(ValueType type, std::size_t expected_item_bytes) : type_(type) {
  bytes_.reserve(kMarkBytes + expected_item_bytes + kChecksumBytes);
  bytes_.append(type == ValueType::hash ? kHashMark : kSetMark);
}

void CollectionWriter::add(std::string_view name, std::string_view value) {
  append_item(bytes_, name);
  if (type_ == ValueType::hash) append_item(bytes_, value);
}

std::optional<std::string> CollectionWriter::finish() && {
  if (bytes_.size() == kMarkBytes) return std::nullopt;
  bytes_.append(checksum_of(bytes_));
  return std::move(bytes_);
}

}  // namespace dht::base
