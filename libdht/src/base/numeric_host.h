// is_numeric_host: true if a host is meant as an IP address, and not as a name.
//
// Thread rule: a pure function.
#pragma once

#include <string_view>

namespace dht::base {

inline bool is_numeric_host(std::string_view host) noexcept {
  return host.contains(':') || host.find_first_not_of("0123456789.") == std::string_view::npos;
}

}  // namespace dht::base
