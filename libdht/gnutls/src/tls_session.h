// The TlsSession of GnuTLS.
//
// Thread rule: as in dht/security.h. Any number of threads may share a SessionSetup.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <vector>

#include <dht/security.h>

#include "handles.h"

namespace dht::gnutls {

/// Each session keeps its setup alive, because GnuTLS does not copy credentials.
struct SessionSetup {
  Owned<gnutls_certificate_credentials_t> credentials;
  Owned<gnutls_priority_t> server_algorithms;
  Owned<gnutls_priority_t> client_algorithms;
  std::chrono::sys_seconds valid_from;  ///< of this node's certificate
  std::chrono::sys_seconds valid_until;
};
using SharedSetup = std::shared_ptr<const SessionSetup>;

std::unique_ptr<TlsSession> make_server_session(SharedSetup setup);
/// See TlsContext::connect.
std::unique_ptr<TlsSession> make_client_session(SharedSetup setup, std::vector<std::string> hosts);

}  // namespace dht::gnutls
