// RedisDatabase: one of the numbered key spaces of dhtd's clients. Database 0 has the keys of the table as they are.
// The keys of the other databases begin with a prefix in the table. Stored data has these prefixes, so they never
// change.
//
// Thread rule: a plain value.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <dht/partitioner.h>

namespace dht {

class RedisDatabase {
 public:
  static constexpr unsigned kCount = 16;
  /// The prefix of a database is this text and two digits. It is no UTF-8, so no text key begins with it. It has no
  /// braces, so the {tag} of a key keeps its meaning.
  static constexpr std::string_view kReservedPrefix = "\377dht-database-";
  static constexpr std::size_t kPrefixBytes = kReservedPrefix.size() + 2;

  RedisDatabase() = default;
  /// `number` must be below `kCount`.
  explicit RedisDatabase(unsigned number) noexcept : number_(number) {}

  /// True if database 0 does not list this key of the table.
  static bool is_reserved(std::string_view full_key) noexcept { return full_key.starts_with(kReservedPrefix); }
  /// The database whose prefix the key has; database 0 if it has none.
  static RedisDatabase of(std::string_view full_key) noexcept {
    if (!is_reserved(full_key) || full_key.size() <= kPrefixBytes) return {};
    const auto digit = [full_key](std::size_t at) { return static_cast<unsigned char>(full_key[at] - '0'); };
    const unsigned ones = digit(kPrefixBytes - 1);
    const unsigned number = 10U * digit(kPrefixBytes - 2) + ones;
    return RedisDatabase(ones < 10 && number < kCount ? number : 0);
  }

  unsigned number() const noexcept { return number_; }
  bool has_prefix() const noexcept { return number_ != 0; }
  std::size_t prefix_bytes() const noexcept { return has_prefix() ? kPrefixBytes : 0; }
  std::string prefix() const {
    if (!has_prefix()) return {};
    return std::string(kReservedPrefix).append(number_ < 10 ? "0" : "").append(std::to_string(number_));
  }
  /// The hash slot that a client's key has in the table.
  std::uint32_t slot_of(std::string_view key) const {
    return has_prefix() ? hash_slot(prefix().append(key)) : hash_slot(key);
  }

  bool operator==(const RedisDatabase&) const = default;

 private:
  unsigned number_ = 0;
};

}  // namespace dht
