// Reserved keys: the entries in which a partition keeps its transactions (libdht/doc/internals/transactions.md),
// and the pages of its large collections (collections.md).
// Clients can neither read nor write them, and listings, counts and watches leave them out.
//
// Thread rule: pure functions.
#pragma once

#include <string_view>

namespace dht::base {

inline constexpr std::string_view kReservedKeyPrefix =
    "\xFF"
    "dht-transaction-";

/// See model/tree/head.h.
inline constexpr std::string_view kPageKeyPrefix =
    "\xFF"
    "dht-transaction-p";

/// The key must not be empty.
constexpr bool is_reserved_key(std::string_view key) noexcept {
  return key.front() == kReservedKeyPrefix.front() && key.starts_with(kReservedKeyPrefix);
}

}  // namespace dht::base
