// ForeignFields: the fields or columns of one entry that an import does not store. Most are harmless. The dumps of
// other stores also have some without which the entry would mean something else: a type, a database, an expiry or an
// encoding.
//
// Thread rule: use an object from one thread at a time. Faults are thrown as in EntryFormat.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "import/entry_format.h"

namespace dht_tool {

inline constexpr std::string_view kRedisDumpCure =
    "Load the file into a redis-server with the tool that wrote it, and copy the keys with copy_from_redis.py (see "
    "redis.md)";

/// In any letter case.
bool is_redis_type(std::string_view type);
/// True for names such as ttl, "TTL (s)", pttl, expiration and expireAt.
bool is_expiry_field(std::string_view name);

class ForeignFields {
 public:
  /// May also get the fields that are stored.
  void add(std::string_view name, std::string_view text);
  /// Refuses the entry if it would change its meaning. `is_decoded` tells that its value was read as base64.
  void check(const JsonLine& entry, bool is_decoded, std::uint64_t line, const EntrySink& sink) const;

 private:
  // Each text is empty unless the entry has such a field with a value that matters.
  std::string type_;
  std::string database_;
  std::string expiry_field_;
  std::string encoding_field_;
  bool has_field_of_dump_ = false;  ///< a database or an expiry, with any value
};

}  // namespace dht_tool
