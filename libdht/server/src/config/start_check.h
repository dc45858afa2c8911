// check_start: what `dhtd --check` adds to the checks of the command line.
//
// Thread rule: a plain function.
#pragma once

#include <stdexcept>
#include <string>

#include <dht/server_options.h>

#include "access/credential_files.h"
#include "config/option_checks.h"
#include "doctor/certificate_probes.h"

namespace dhtd {

/// Reads the credentials, but opens no port and no data directory. Throws if the node could not start or join.
inline void check_start(const dht::ServerOptions& options, const dht::LogSink& log) {
  const CredentialFiles credentials(completed(options), log);
  const doctor::PeerTls tls{credentials.peer_security().tls, options.join, options.expect};
  if (!tls.context || options.join.empty()) return;
  const std::string host = dht::parse_address(options.advertise).value_or(dht::Address{options.host}).host;
  if (const std::string reason = tls.own_refusal(host); !reason.empty())
    throw std::invalid_argument("other members would refuse " + options.tls_certificate_file + ": " + reason);
}

}  // namespace dhtd
