// Compiled instead of tls_context.cc if Meson's option `tls` is disabled.
#include <stdexcept>

#include <dht/gnutls.h>

namespace dht {

std::shared_ptr<ReplaceableTlsContext> make_tls_context(const TlsCredentials&) {
  throw std::runtime_error("this program was built without TLS; build it again with -Dtls=enabled");
}

std::shared_ptr<const TlsContext> make_client_tls_context(const std::string&) { return make_tls_context({}); }

}  // namespace dht
