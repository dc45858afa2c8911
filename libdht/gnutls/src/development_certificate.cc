#include <algorithm>
#include <cctype>
#include <cstdint>

#include <arpa/inet.h>
#include <gnutls/crypto.h>

#include <dht/gnutls.h>

#include "handles.h"

namespace dht {
namespace gnutls {
namespace {

/// A new key, and its certificate. Complete the certificate, and then call `sign_by`.
class CertificateDraft {
 public:
  CertificateDraft(std::string name, std::chrono::seconds lifetime) {
    using std::chrono::system_clock;
    check(
        gnutls_x509_privkey_generate(key_.get(), GNUTLS_PK_ECDSA, GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1), 0));
    check(gnutls_x509_crt_set_key(get(), key_.get()));
    check(gnutls_x509_crt_set_version(get(), 3));
    std::uint64_t random = 0;
    check(gnutls_rnd(GNUTLS_RND_NONCE, &random, sizeof random));
    const std::string id = std::to_string(random);  // as a serial number these bytes are positive, and at most 20
    name = "CN=" + name + " " + id;                 // two authorities in one file must have different names
    check(gnutls_x509_crt_set_serial(get(), id.data(), id.size()));
    check(gnutls_x509_crt_set_subject_key_id(get(), id.data(), id.size()));
    check(gnutls_x509_crt_set_dn(get(), name.c_str(), nullptr));
    check(gnutls_x509_crt_set_activation_time(get(),
                                              system_clock::to_time_t(system_clock::now() - std::chrono::days(1))));
    check(gnutls_x509_crt_set_expiration_time(get(), system_clock::to_time_t(system_clock::now() + lifetime)));
    key_id_ = id;
  }

  gnutls_x509_crt_t get() const noexcept { return certificate_.get(); }

  void add_host(const std::string& host) {
    unsigned char address[16];
    const unsigned size = inet_pton(AF_INET, host.c_str(), address) == 1    ? 4
                          : inet_pton(AF_INET6, host.c_str(), address) == 1 ? 16
                                                                            : 0;
    if (size != 0)
      return check(
          gnutls_x509_crt_set_subject_alt_name(get(), GNUTLS_SAN_IPADDRESS, address, size, GNUTLS_FSAN_APPEND));
    const auto is_allowed = [](unsigned char c) {
      return (c < 0x80 && std::isalnum(c) != 0) || c == '.' || c == '-' || c == '_' || c == '*';
    };
    if (host.empty() || !std::ranges::all_of(host, is_allowed))
      throw std::invalid_argument("'" + host + "' is neither a host name nor an IP address");
    check(gnutls_x509_crt_set_subject_alt_name(get(), GNUTLS_SAN_DNSNAME, host.data(), datum_of(host).size,
                                               GNUTLS_FSAN_APPEND));
  }

  /// Returns the certificate as PEM.
  std::string sign_by(const CertificateDraft& issuer) {
    check(gnutls_x509_crt_set_authority_key_id(get(), issuer.key_id_.data(), issuer.key_id_.size()));
    check(gnutls_x509_crt_sign2(get(), issuer.get(), issuer.key_.get(), GNUTLS_DIG_SHA256, 0));
    gnutls_datum_t pem{};
    check(gnutls_x509_crt_export2(get(), GNUTLS_X509_FMT_PEM, &pem));
    return take_bytes(pem);
  }

  std::string key_pem() const {
    gnutls_datum_t pem{};
    check(gnutls_x509_privkey_export2_pkcs8(key_.get(), GNUTLS_X509_FMT_PEM, nullptr, GNUTLS_PKCS_PLAIN, &pem));
    return take_bytes(pem);
  }

 private:
  const Owned<gnutls_x509_privkey_t> key_ = make_owned(gnutls_x509_privkey_init, gnutls_x509_privkey_deinit);
  const Owned<gnutls_x509_crt_t> certificate_ = new_certificate();
  std::string key_id_;
};

}  // namespace
}  // namespace gnutls

TlsCredentials make_development_certificate(const std::vector<std::string>& hosts, std::chrono::seconds lifetime) {
  using gnutls::check;
  if (hosts.empty()) throw std::invalid_argument("a certificate needs at least one host");
  gnutls::CertificateDraft authority("libdht development authority", lifetime);
  check(gnutls_x509_crt_set_basic_constraints(authority.get(), 1, 0));
  check(gnutls_x509_crt_set_key_usage(authority.get(), GNUTLS_KEY_KEY_CERT_SIGN));
  gnutls::CertificateDraft node("libdht node", lifetime);
  check(gnutls_x509_crt_set_basic_constraints(node.get(), 0, -1));
  check(gnutls_x509_crt_set_key_usage(node.get(), GNUTLS_KEY_DIGITAL_SIGNATURE));
  check(gnutls_x509_crt_set_key_purpose_oid(node.get(), GNUTLS_KP_TLS_WWW_SERVER, 0));
  for (const std::string& host : hosts)
    node.add_host(host);
  return {.certificate = node.sign_by(authority), .key = node.key_pem(), .authorities = authority.sign_by(authority)};
}

}  // namespace dht
