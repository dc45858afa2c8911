// What a Client needs to know about the transport from `make_client_transport` (dht/asio.h).
//
// Thread rule: may be called from any thread.
#pragma once

#include <string_view>

#include <dht/transport.h>

namespace dht::client {

/// Throws std::invalid_argument if one of the servers has "https://", and the transport would send plaintext. Accepts
/// any transport that the program has written, because its encryption is unknown.
void check_schemes(std::string_view servers, const Transport& transport);

}  // namespace dht::client
