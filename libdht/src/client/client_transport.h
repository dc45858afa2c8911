// What a Client needs to know about the transport from `make_client_transport` (dht/asio.h).
//
// Thread rule: may be called from any thread.
#pragma once

#include <stdexcept>
#include <string_view>

#include <dht/transport.h>

#include "base/url_scheme.h"

namespace dht::client {

/// The base of that transport on the library's Asio, and on the program's.
class TcpClientTransport : public Transport {
 public:
  virtual bool has_tls() const noexcept = 0;
};

/// Throws std::invalid_argument if one of the servers has "https://", and the transport would send plaintext. Accepts
/// any transport that the program has written, because its encryption is unknown.
inline void check_schemes(std::string_view servers, const Transport& transport) {
  if (!base::has_https_scheme(servers)) return;  // first, because a program's transport may lack RTTI
  const auto* const tcp = dynamic_cast<const TcpClientTransport*>(&transport);
  if (tcp == nullptr || tcp->has_tls()) return;
  throw std::invalid_argument(
      "ClientOptions::servers has an address with https://, but the client's transport has no TLS; nothing was sent. "
      "Set ClientOptions::tls (see make_client_tls_context in dht/gnutls.h), or remove https:// to send the token and "
      "the entries unencrypted");
}

}  // namespace dht::client
