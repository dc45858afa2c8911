// The scheme of an address, which `parse_address` and `parse_peer_list` drop.
//
// Thread rule: pure functions.
#pragma once

#include <string_view>

#include "base/letter_case.h"

namespace dht::base {

/// True if the address, or any address of the list, has the scheme "https://" in any letter case.
inline bool has_https_scheme(std::string_view addresses) { return to_lower(addresses).contains("https://"); }

/// The same for "http://", by which a user chooses plain text.
inline bool has_http_scheme(std::string_view addresses) { return to_lower(addresses).contains("http://"); }

}  // namespace dht::base
