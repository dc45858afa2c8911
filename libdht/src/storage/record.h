// Record: one entry of the memory storage, in one allocation.
//
//   offset  bytes
//   0       8      version
//   8       1      flags: 1 wide lengths, 2 copy_of is there, 4 doomed, 8 expires, 16 and 32 the count of uses
//   9       1      key length, if not wide
//   10      2      value length, if not wide
//   12      4 + 4  key length, value length, if wide
//   then    8      copy_of, if there is one
//           8 * 3  expires_at_ms and the links of the ExpiryTree, if the entry expires
//           8      position, if the key is long
//           n, m   key, value
//
// So an ordinary entry costs 12 bytes besides its key and value. A record with a long key contains the position that
// the key has in the index. So rebuilding the index never reads more than `kLongKeyBytes` of a key.
//
// Thread rule: one call at a time, as for the partition that owns this object.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>
#include <optional>
#include <string_view>

#include <dht/entry.h>
#include <dht/types.h>

namespace dht::storage {

class Record {
 public:
  /// A record stores the position of its key if the key has at least this many bytes.
  static constexpr std::size_t kLongKeyBytes = 128;
  static constexpr std::size_t kMaxValueBytes = 0xffffffff;

  struct Contents {
    std::string_view key;    ///< at most `kMaxKeyBytes`
    std::string_view value;  ///< at most `kMaxValueBytes`
    Version version = 0;
    ClusterId copy_of{};
    std::uint64_t expires_at_ms = 0;  ///< zero: the entry does not expire
  };

  struct Deleter {
    void operator()(Record* record) const noexcept;
  };
  using Owner = std::unique_ptr<Record, Deleter>;

  /// Makes a record. Throws std::bad_alloc. `position` is the key's position in the index.
  static Owner make(const Contents& contents, std::uint64_t position);

  /// True if `overwrite` may be called: the contents take a block of the same size.
  bool can_hold(const Contents& contents) const noexcept;
  /// Replaces the contents. The key must stay the same, `contents` must not point into this record, and the record must
  /// not be in an ExpiryTree.
  void overwrite(const Contents& contents, std::uint64_t position) noexcept;

  std::string_view key() const noexcept { return {block() + key_offset(), key_size()}; }
  std::string_view value() const noexcept { return {block() + key_offset() + key_size(), value_size()}; }
  Version version() const noexcept { return version_; }
  /// The mark `StoredEntry::copy_of`; zero if this entry is no copy.
  ClusterId copy_of() const noexcept { return {has_copy_of() ? load_word(copy_of_offset()) : 0}; }
  /// See StoredEntry::expires_at_ms.
  std::uint64_t expires_at_ms() const noexcept { return expires() ? load_word(expiry_offset()) : 0; }
  /// The key's position in the index, if the record stores it. Only records with long keys do.
  std::optional<std::uint64_t> stored_position() const noexcept {
    if (key_size() < kLongKeyBytes) return std::nullopt;
    return load_word(position_offset());
  }
  /// The size of key and value, as `StorageStatistics::bytes` counts them.
  std::uint64_t bytes() const noexcept { return key_size() + value_size(); }
  /// The memory of the block that holds the record.
  std::size_t memory_bytes() const noexcept;

  /// Loads the first 192 bytes into the caches. Most records are not longer.
  void prefetch() const noexcept {
    constexpr std::size_t kLine = 64;
    for (std::size_t offset = 0; offset < 3 * kLine; offset += kLine)
      __builtin_prefetch(block() + offset);
  }

  /// True if an unfinished batch has erased this record.
  bool doomed() const noexcept { return (flags_ & kDoomed) != 0; }
  void set_doomed(bool doomed) noexcept;

  // The count of uses, for eviction. It is no part of the entry, so scans may lower it, and `overwrite` keeps it.

  /// Counts a use, up to three. At this limit it does not write: a read of a hot entry must not dirty its cache line.
  void mark_read() const noexcept {
    if ((flags_ & kUses) != kUses) flags_ += kOneUse;
  }
  /// Lowers the count. Returns false if it was zero.
  bool take_read_mark() const noexcept {
    const bool was_read = (flags_ & kUses) != 0;
    if (was_read) flags_ -= kOneUse;
    return was_read;
  }
  bool is_marked_read() const noexcept { return (flags_ & kUses) != 0; }
  void copy_uses_of(const Record& other) noexcept {
    flags_ = static_cast<std::uint8_t>((flags_ & ~kUses) | (other.flags_ & kUses));
  }

  // The links of the ExpiryTree. Only records that expire have them.

  Record* earlier() const noexcept { return reinterpret_cast<Record*>(load_word(expiry_offset() + kWord)); }
  Record* later() const noexcept { return reinterpret_cast<Record*>(load_word(expiry_offset() + 2 * kWord)); }
  void set_earlier(Record* record) noexcept {
    store_word(expiry_offset() + kWord, reinterpret_cast<std::uintptr_t>(record));
  }
  void set_later(Record* record) noexcept {
    store_word(expiry_offset() + 2 * kWord, reinterpret_cast<std::uintptr_t>(record));
  }

 private:
  static constexpr std::uint8_t kWide = 1;
  static constexpr std::uint8_t kHasCopyOf = 2;
  static constexpr std::uint8_t kDoomed = 4;
  static constexpr std::uint8_t kExpires = 8;
  static constexpr std::uint8_t kOneUse = 16;
  static constexpr std::uint8_t kUses = 3 * kOneUse;
  static constexpr std::size_t kWord = sizeof(std::uint64_t);
  static constexpr std::size_t kExpiryBytes = 3 * kWord;
  static constexpr std::size_t kNarrowHeader = 12;
  static constexpr std::size_t kWideHeader = 20;
  static constexpr std::size_t kKeySizeOffset = 12;
  static constexpr std::size_t kValueSizeOffset = 16;

  Record() = default;

  static bool needs_wide(const Contents& contents) noexcept;
  static std::uint8_t flags_for(const Contents& contents) noexcept;
  static std::size_t block_size(std::uint8_t flags, std::size_t key_size, std::size_t value_size) noexcept;
  static std::size_t block_size(const Contents& contents) noexcept;
  std::size_t block_size() const noexcept;

  bool wide() const noexcept { return (flags_ & kWide) != 0; }
  bool has_copy_of() const noexcept { return (flags_ & kHasCopyOf) != 0; }
  bool expires() const noexcept { return (flags_ & kExpires) != 0; }
  std::size_t key_size() const noexcept { return wide() ? load_word<std::uint32_t>(kKeySizeOffset) : narrow_key_size_; }
  std::size_t value_size() const noexcept {
    return wide() ? load_word<std::uint32_t>(kValueSizeOffset) : narrow_value_size_;
  }
  std::size_t copy_of_offset() const noexcept { return wide() ? kWideHeader : kNarrowHeader; }
  std::size_t expiry_offset() const noexcept { return copy_of_offset() + (has_copy_of() ? sizeof(ClusterId) : 0); }
  std::size_t position_offset() const noexcept { return expiry_offset() + (expires() ? kExpiryBytes : 0); }
  std::size_t key_offset() const noexcept { return position_offset() + position_size(key_size()); }
  static constexpr std::size_t position_size(std::size_t key_size) noexcept {
    return key_size >= kLongKeyBytes ? kWord : 0;
  }

  /// The block of memory that begins with this record.
  const char* block() const noexcept { return reinterpret_cast<const char*>(this); }
  char* block() noexcept { return reinterpret_cast<char*>(this); }
  template <typename Word = std::uint64_t>
  Word load_word(std::size_t offset) const noexcept {
    Word word;
    std::memcpy(&word, block() + offset, sizeof word);
    return word;
  }
  void store_word(std::size_t offset, std::uint64_t word) noexcept {
    std::memcpy(block() + offset, &word, sizeof word);
  }

  Version version_ = 0;
  mutable std::uint8_t flags_ = 0;
  std::uint8_t narrow_key_size_ = 0;
  std::uint16_t narrow_value_size_ = 0;
};

}  // namespace dht::storage
