// Tells whether a host is meant as an IP address, and not as a name.
//
// Thread rule: pure functions.
#pragma once

#include <string_view>

namespace dht::base {

inline bool is_ipv6_host(std::string_view host) noexcept { return host.contains(':'); }

inline bool is_numeric_host(std::string_view host) noexcept {
  return is_ipv6_host(host) || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace dht::base
