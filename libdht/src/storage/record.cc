#include "storage/record.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <new>

#include "base/assert.h"
#include "storage/memory_total.h"

namespace dht::storage {
namespace {

constexpr std::size_t kBlockStep = 8;

template <typename Word>
void store(char* at, Word word) noexcept {
  std::memcpy(at, &word, sizeof word);
}

void store(char* at, std::string_view bytes) noexcept {
  // An empty view may hold a null pointer, which memcpy does not take.
  if (!bytes.empty()) std::memcpy(at, bytes.data(), bytes.size());
}

}  // namespace

void Record::Deleter::operator()(Record* record) const noexcept {
  record->~Record();
  ::operator delete(record);
}

Record::Owner Record::make(const Contents& contents, std::uint64_t position) {
  DHT_ASSERT(contents.key.size() <= kMaxKeyBytes && contents.value.size() <= kMaxValueBytes);
  auto* record = ::new (::operator new(block_size(contents))) Record;
  record->overwrite(contents, position);
  return Owner(record);
}

bool Record::can_hold(const Contents& contents) const noexcept { return block_size(contents) == block_size(); }

void Record::overwrite(const Contents& contents, std::uint64_t position) noexcept {
  version_ = contents.version;
  flags_ = static_cast<std::uint8_t>(flags_for(contents) | (flags_ & kUses));
  if (wide()) {
    store(block() + kKeySizeOffset, static_cast<std::uint32_t>(contents.key.size()));
    store(block() + kValueSizeOffset, static_cast<std::uint32_t>(contents.value.size()));
  } else {
    narrow_key_size_ = static_cast<std::uint8_t>(contents.key.size());
    narrow_value_size_ = static_cast<std::uint16_t>(contents.value.size());
  }
  if (contents.copy_of) store_word(copy_of_offset(), contents.copy_of.value);
  if (contents.expires_at_ms != 0) store_word(expiry_offset(), contents.expires_at_ms);
  if (contents.key.size() >= kLongKeyBytes) store_word(position_offset(), position);
  char* const key = block() + key_offset();
  store(key, contents.key);
  store(key + contents.key.size(), contents.value);
}

void Record::set_doomed(bool doomed) noexcept {
  flags_ = static_cast<std::uint8_t>(doomed ? flags_ | kDoomed : flags_ & ~kDoomed);
}

bool Record::needs_wide(const Contents& contents) noexcept {
  return contents.key.size() > std::numeric_limits<std::uint8_t>::max() ||
         contents.value.size() > std::numeric_limits<std::uint16_t>::max();
}

std::uint8_t Record::flags_for(const Contents& contents) noexcept {
  return static_cast<std::uint8_t>((needs_wide(contents) ? kWide : 0) | (contents.copy_of ? kHasCopyOf : 0) |
                                   (contents.expires_at_ms != 0 ? kExpires : 0));
}

std::size_t Record::block_size(std::uint8_t flags, std::size_t key_size, std::size_t value_size) noexcept {
  const std::size_t exact =
      ((flags & kWide) != 0 ? kWideHeader : kNarrowHeader) + ((flags & kHasCopyOf) != 0 ? sizeof(ClusterId) : 0) +
      ((flags & kExpires) != 0 ? kExpiryBytes : 0) + position_size(key_size) + key_size + value_size;
  // Round up, so that a slightly longer value can overwrite the old one. Allocators round up anyway.
  return std::max(sizeof(Record), (exact + kBlockStep - 1) / kBlockStep * kBlockStep);
}

std::size_t Record::block_size(const Contents& contents) noexcept {
  return block_size(flags_for(contents), contents.key.size(), contents.value.size());
}

std::size_t Record::block_size() const noexcept { return block_size(flags_, key_size(), value_size()); }

std::size_t Record::memory_bytes() const noexcept { return memory_of_block(block_size()); }

}  // namespace dht::storage
