#include <algorithm>
#include <array>
#include <cctype>
#include <cstdint>

#include <arpa/inet.h>
#include <gnutls/crypto.h>

#include <dht/gnutls.h>

#include "handles.h"

namespace dht {
namespace gnutls {
namespace {

/// Returns an empty text if `get` fails.
std::string id_by(auto get) {
  std::array<unsigned char, 64> id{};
  std::size_t size = id.size();
  return get(id.data(), &size) < 0 ? std::string() : std::string(id.data(), id.data() + size);
}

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
  /// Reads the PEM of an authority and its key.
  explicit CertificateDraft(const std::string& pem) {
    const gnutls_datum_t datum = datum_of(pem);
    if (gnutls_x509_crt_import(get(), &datum, GNUTLS_X509_FMT_PEM) < 0 ||
        gnutls_x509_crt_get_ca_status(get(), nullptr) < 1)
      throw std::invalid_argument("it has no certificate of an authority");
    if (gnutls_x509_privkey_import2(key_.get(), &datum, GNUTLS_X509_FMT_PEM, nullptr, 0) < 0)
      throw std::invalid_argument("it has no private key of the authority");
    if (id_by([this](auto* id, auto* size) { return gnutls_x509_crt_get_key_id(get(), 0, id, size); }) !=
        id_by([this](auto* id, auto* size) { return gnutls_x509_privkey_get_key_id(key_.get(), 0, id, size); }))
      throw std::invalid_argument("its key does not belong to its certificate");
    key_id_ =
        id_by([this](auto* id, auto* size) { return gnutls_x509_crt_get_subject_key_id(get(), id, size, nullptr); });
  }

  gnutls_x509_crt_t get() const noexcept { return certificate_.get(); }

  void add_host(std::string host) {
    if (host.ends_with('.')) host.pop_back();  // clients compare a name without it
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
    if (!issuer.key_id_.empty())
      check(gnutls_x509_crt_set_authority_key_id(get(), issuer.key_id_.data(), issuer.key_id_.size()));
    check(gnutls_x509_crt_sign2(get(), issuer.get(), issuer.key_.get(), GNUTLS_DIG_SHA256, 0));
    return certificate_pem();
  }

  std::string certificate_pem() const {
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

TlsCredentials issue(const CertificateDraft& authority, const std::vector<std::string>& hosts,
                     std::chrono::seconds lifetime) {
  if (hosts.empty()) throw std::invalid_argument("a certificate needs at least one host");
  CertificateDraft node("libdht node", lifetime);
  check(gnutls_x509_crt_set_basic_constraints(node.get(), 0, -1));
  check(gnutls_x509_crt_set_key_usage(node.get(), GNUTLS_KEY_DIGITAL_SIGNATURE));
  check(gnutls_x509_crt_set_key_purpose_oid(node.get(), GNUTLS_KP_TLS_WWW_SERVER, 0));
  for (const std::string& host : hosts)
    node.add_host(host);
  return {.certificate = node.sign_by(authority), .key = node.key_pem(), .authorities = authority.certificate_pem()};
}

}  // namespace
}  // namespace gnutls

TlsCredentials make_development_certificate(const std::vector<std::string>& hosts, std::chrono::seconds lifetime) {
  return gnutls::issue(gnutls::CertificateDraft(make_authority(lifetime)), hosts, lifetime);
}

std::string make_authority(std::chrono::seconds lifetime) {
  gnutls::CertificateDraft authority("libdht authority", lifetime);
  gnutls::check(gnutls_x509_crt_set_basic_constraints(authority.get(), 1, 0));
  gnutls::check(gnutls_x509_crt_set_key_usage(authority.get(), GNUTLS_KEY_KEY_CERT_SIGN));
  return authority.sign_by(authority) + authority.key_pem();
}

TlsCredentials issue_certificate(const std::string& authority, const std::vector<std::string>& hosts,
                                 std::chrono::seconds lifetime) {
  using std::chrono::system_clock;
  const gnutls::CertificateDraft issuer(authority);
  const std::chrono::seconds left(gnutls_x509_crt_get_expiration_time(issuer.get()) -
                                  system_clock::to_time_t(system_clock::now()));
  if (left.count() <= 0) throw std::invalid_argument("the authority has expired");
  return gnutls::issue(issuer, hosts, std::min(lifetime, left));
}

}  // namespace dht
