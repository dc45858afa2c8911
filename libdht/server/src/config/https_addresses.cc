#include "config/https_addresses.h"

#include <string>

#include "base/url_scheme.h"
#include "config/option_checks.h"

namespace dhtd {

void warn_of_https(const dht::ServerOptions& options, std::string_view subject, std::string_view addresses) {
  if (!dht::base::has_https_scheme(addresses)) return;
  if (const std::string warning = warning_for_https(subject, tls_mode_of(options)); !warning.empty())
    options.log(dht::LogLevel::warning, warning);
}

dht::Status check_join_scheme(const dht::ServerOptions& options, std::string_view peers) {
  if (tls_mode_of(options) == dht::TlsMode::off && dht::base::has_https_scheme(peers)) {
    return {dht::Errc::invalid_argument,
            "Nothing was changed: an address has https://, but this node has no TLS. Start it with --tls-certificate "
            "and --tls-key, or remove https://."};
  }
  warn_of_https(options, "the request to join", peers);
  return {};
}

}  // namespace dhtd
