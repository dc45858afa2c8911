// The scheme of an address, which `parse_address` and `parse_peer_list` drop.
//
// Thread rule: pure functions.
#pragma once

#include <algorithm>
#include <string_view>

namespace dht::base {

/// True if the address, or any address of the list, has the scheme "https://" in any letter case.
inline bool has_https_scheme(std::string_view addresses) noexcept {
  constexpr std::string_view kScheme = "https://";
  const auto is_same = [](char any, char lower) { return (any >= 'A' && any <= 'Z' ? any - 'A' + 'a' : any) == lower; };
  return std::search(addresses.begin(), addresses.end(), kScheme.begin(), kScheme.end(), is_same) != addresses.end();
}

}  // namespace dht::base
