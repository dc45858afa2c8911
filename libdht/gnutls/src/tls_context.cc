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

SharedSetup load_setup(const TlsCredentials& texts) {
  const auto certificate = new_certificate();
  const gnutls_datum_t pem = datum_of(texts.certificate);
  if (gnutls_x509_crt_import(certificate.get(), &pem, GNUTLS_X509_FMT_PEM) < 0)
    throw std::invalid_argument("the certificate is incomplete, or not in PEM format");
  const auto to_time = [](time_t time) { return std::chrono::sys_seconds(std::chrono::seconds(time)); };
  SessionSetup setup = setup_without_certificate(texts.authorities);
  setup.valid_from = to_time(gnutls_x509_crt_get_activation_time(certificate.get()));
  setup.valid_until = to_time(gnutls_x509_crt_get_expiration_time(certificate.get()));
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
    if (next->valid_until < now) throw std::invalid_argument("the certificate has expired");
    if (next->valid_from > now) throw std::invalid_argument("the certificate is not valid yet");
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
  return std::make_shared<gnutls::GnutlsContext>(
      std::make_shared<const gnutls::SessionSetup>(gnutls::setup_without_certificate(authorities)));
}

}  // namespace dht
