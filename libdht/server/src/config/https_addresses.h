// Checks of addresses with "https://". The scheme suggests TLS, but only --tls decides about it.
//
// Thread rule: free functions, which call `options.log`.
#pragma once

#include <string_view>

#include <dht/node.h>
#include <dht/server_options.h>

namespace dhtd {

/// Warns if one of `addresses` begins with "https://", although the node may connect without TLS.
void warn_of_https(const dht::ServerOptions& options, std::string_view subject, std::string_view addresses);
/// For a request to join: refuses "https://" if the node has no TLS, and otherwise acts like `warn_of_https`.
dht::Status check_join_scheme(const dht::ServerOptions& options, std::string_view peers);

}  // namespace dhtd
