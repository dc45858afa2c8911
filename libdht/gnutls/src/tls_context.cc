#include <algorithm>
#include <utility>

#include <dht/gnutls.h>

#include "tls_session.h"

namespace dht {
namespace gnutls {
namespace {

/// Only authenticated ciphers with forward secrecy. Only the fast groups: with the others a client can make the server
/// compute for long (as in CVE-2002-20001).
Owned<gnutls_priority_t> algorithms_for(const std::string& versions) {
  const std::string text = "NORMAL:-VERS-ALL:" + versions +
                           ":-CIPHER-ALL:+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA"
                           ":-GROUP-ALL:+GROUP-X25519:+GROUP-SECP256R1:-SIGN-RSA-SHA1:-SIGN-ECDSA-SHA1"
                           ":%SERVER_PRECEDENCE:%PROFILE_MEDIUM";
  return make_owned(gnutls_priority_init, gnutls_priority_deinit, text.c_str(), nullptr);
}

void set_certificate(gnutls_certificate_credentials_t credentials, const TlsCredentials& texts) {
  const gnutls_datum_t chain = datum_of(texts.certificate);
  const gnutls_datum_t key = datum_of(texts.key);
  const auto parsed_key = make_owned(gnutls_x509_privkey_init, gnutls_x509_privkey_deinit);
  if (gnutls_x509_privkey_import(parsed_key.get(), &key, GNUTLS_X509_FMT_PEM) < 0)
    throw std::invalid_argument("the key has a pass phrase, or is not in PEM format");
  const int result = gnutls_certificate_set_x509_key_mem(credentials, &chain, &key, GNUTLS_X509_FMT_PEM);
  if (result == GNUTLS_E_CERTIFICATE_KEY_MISMATCH)
    throw std::invalid_argument("the key does not belong to the certificate, which must be the first of its chain");
  if (result < 0) throw std::invalid_argument("the certificate cannot be used: " + error_text(result));
}

void set_authorities(gnutls_certificate_credentials_t credentials, const std::string& pem) {
  if (pem.empty()) {
    gnutls_certificate_set_x509_system_trust(credentials);  // if the system has no authorities, no node is trusted
    return;
  }
  const gnutls_datum_t authorities = datum_of(pem);
  if (gnutls_certificate_set_x509_trust_mem(credentials, &authorities, GNUTLS_X509_FMT_PEM) <= 0)
    throw std::invalid_argument("the authority's certificate is incomplete, or not in PEM format");
}

SessionSetup setup_without_certificate(const std::string& authorities) {
  SessionSetup setup{
      .credentials = make_owned(gnutls_certificate_allocate_credentials, gnutls_certificate_free_credentials),
      .server_algorithms = algorithms_for("+VERS-TLS1.3:+VERS-TLS1.2"),
      .client_algorithms = algorithms_for("+VERS-TLS1.3"),
      .valid_from = {},
      .valid_until = {}};
  set_authorities(setup.credentials.get(), authorities);
  return setup;
}

/// Sets the time in which the whole chain is valid. A self-signed certificate after the first does not count, because
/// the other side ignores it and uses its own copy.
void set_validity(SessionSetup& setup, const std::string& chain) {
  constexpr std::string_view kBegin = "-----BEGIN ";
  const auto to_time = [](time_t time) { return std::chrono::sys_seconds(std::chrono::seconds(time)); };
  std::size_t certificates = 0;
  for (std::size_t at = chain.find(kBegin); at != std::string::npos; at = chain.find(kBegin, at + 1)) {
    const std::string block = chain.substr(at, chain.find(kBegin, at + 1) - at);
    if (block.substr(0, block.find('\n')).find("CERTIFICATE-----") == std::string::npos) continue;
    const auto certificate = new_certificate();
    const gnutls_datum_t pem = datum_of(block);
    if (gnutls_x509_crt_import(certificate.get(), &pem, GNUTLS_X509_FMT_PEM) < 0) break;
    const bool is_first = certificates++ == 0;
    if (!is_first && gnutls_x509_crt_check_issuer(certificate.get(), certificate.get()) != 0) continue;
    const auto from = to_time(gnutls_x509_crt_get_activation_time(certificate.get()));
    const auto until = to_time(gnutls_x509_crt_get_expiration_time(certificate.get()));
    setup.valid_from = is_first ? from : std::max(setup.valid_from, from);
    setup.valid_until = is_first ? until : std::min(setup.valid_until, until);
  }
  if (certificates == 0) throw std::invalid_argument("the certificate is incomplete, or not in PEM format");
}

SharedSetup load_setup(const TlsCredentials& texts) {
  SessionSetup setup = setup_without_certificate(texts.authorities);
  set_validity(setup, texts.certificate);
  set_certificate(setup.credentials.get(), texts);
  return std::make_shared<const SessionSetup>(std::move(setup));
}

class GnutlsContext final : public ReplaceableTlsContext {
 public:
  explicit GnutlsContext(SharedSetup setup) : setup_(std::move(setup)) {}

  std::unique_ptr<TlsSession> accept() const override { return make_server_session(current()); }
  std::unique_ptr<TlsSession> connect(std::vector<std::string> hosts) const override {
    return make_client_session(current(), std::move(hosts));
  }

  void replace(const TlsCredentials& credentials) override {
    SharedSetup next = load_setup(credentials);
    const auto now = std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now());
    if (next->valid_until < now) throw std::invalid_argument("the certificate, or one of its chain, has expired");
    if (next->valid_from > now) throw std::invalid_argument("the certificate, or one of its chain, is not valid yet");
    const std::lock_guard lock(mutex_);
    setup_ = std::move(next);
  }

  std::chrono::sys_seconds certificate_expiry() const override { return current()->valid_until; }

 private:
  SharedSetup current() const {
    const std::lock_guard lock(mutex_);
    return setup_;
  }

  mutable std::mutex mutex_;
  SharedSetup setup_;
};

}  // namespace
}  // namespace gnutls

std::shared_ptr<ReplaceableTlsContext> make_tls_context(const TlsCredentials& credentials) {
  return std::make_shared<gnutls::GnutlsContext>(gnutls::load_setup(credentials));
}

std::shared_ptr<const TlsContext> make_client_tls_context(const std::string& authorities) {
  gnutls::SessionSetup setup = gnutls::setup_without_certificate(authorities);
  setup.client_algorithms = gnutls::algorithms_for("+VERS-TLS1.3:+VERS-TLS1.2");  // a proxy may have only 1.2
  return std::make_shared<gnutls::GnutlsContext>(std::make_shared<const gnutls::SessionSetup>(std::move(setup)));
}

}  // namespace dht
