#include "model/tree/head.h"

#include <array>
#include <cstring>

#include "base/crc32c.h"

namespace dht::base {
namespace {

constexpr std::string_view kHeadMark = "\377dht-pages/tree1";
constexpr std::size_t kHeadNumbers = 6;

template <typename Int>
void append_little_endian(std::string& out, Int number) {
  static_assert(std::endian::native == std::endian::little);
  out.append(std::bit_cast<std::array<char, sizeof number>>(number).data(), sizeof number);
}

template <typename Int>
Int little_endian_in(std::string_view bytes) noexcept {
  Int number = 0;
  std::memcpy(&number, bytes.data(), sizeof number);
  return number;
}

}  // namespace

std::string encode(const Head& head) {
  std::string value;
  value.reserve(kHeadMark.size() + kHeadNumbers * wire::kMaxVarintBytes + head.root.size() + sizeof(std::uint32_t));
  value += kHeadMark;
  for (const std::uint64_t number : {static_cast<std::uint64_t>(head.type), std::uint64_t{head.is_incomplete}, head.id,
                                     head.next_page, head.size, head.flat_bytes})
    wire::append_varint(value, number);
  if (is_sequence(head.type)) wire::append_varint(value, head.bookkeeping);
  value += head.root;
  append_little_endian(value, crc32c(value));
  return value;
}

std::optional<Head> decode_head(std::string_view value) noexcept {
  if (!value.starts_with(kHeadMark) || value.size() < kHeadMark.size() + sizeof(std::uint32_t)) return std::nullopt;
  const std::string_view checked = value.substr(0, value.size() - sizeof(std::uint32_t));
  if (little_endian_in<std::uint32_t>(value.substr(checked.size())) != crc32c(checked)) return std::nullopt;
  std::string_view rest = checked.substr(kHeadMark.size());
  std::array<std::uint64_t, kHeadNumbers> numbers{};
  for (std::uint64_t& number : numbers) {
    if (!wire::take_varint(rest, number)) return std::nullopt;
  }
  const auto [type, is_incomplete, id, next_page, size, flat_bytes] = numbers;
  if (type == 0 || type > static_cast<std::uint64_t>(kLastValueType)) return std::nullopt;
  Head head{static_cast<ValueType>(type), is_incomplete != 0, id, next_page, size, flat_bytes};
  if (is_sequence(head.type) && !wire::take_varint(rest, head.bookkeeping)) return std::nullopt;
  head.root = rest;
  return rest.empty() ? std::nullopt : std::optional(head);
}

ValueType type_in(Version version, std::string_view value) noexcept {
  if (const std::optional<Head> head = head_in(version, value)) return head->type;
  const std::optional<Collection> flat = Collection::in(value);
  return flat ? flat->type() : ValueType::string;
}

std::string page_key(const PageName& page) {
  std::string key;
  key.reserve(kPageKeyPrefix.size() + sizeof page.tree + wire::kMaxVarintBytes + page.owner.size());
  key += kPageKeyPrefix;
  append_little_endian(key, page.tree);
  wire::append_varint(key, page.number);
  key += page.owner;
  return key;
}

std::optional<PageName> page_of_key(std::string_view key) noexcept {
  if (!key.starts_with(kPageKeyPrefix) || key.size() < kPageKeyPrefix.size() + sizeof(TreeId)) return std::nullopt;
  key.remove_prefix(kPageKeyPrefix.size());
  PageName page{.owner = key.substr(sizeof(TreeId)), .tree = little_endian_in<TreeId>(key)};
  return wire::take_varint(page.owner, page.number) ? std::optional(page) : std::nullopt;
}

}  // namespace dht::base
