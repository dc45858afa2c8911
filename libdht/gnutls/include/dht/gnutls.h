// The cluster secret and TLS of dht/security.h, by GnuTLS. Link with dht-gnutls.
//
//   Node node{{.listen = "10.0.0.1:9876",
//              .security = {.secret = std::make_shared<HmacSecret>(secret), .tls = make_tls_context(credentials)}}};
//
// Thread rule: everything here may be used from any thread.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include <dht/security.h>

namespace dht {

/// Proves one or two secrets with HMAC-SHA256. Two nodes accept each other if they have one secret in common. To change
/// the secret of a running cluster, first give all nodes both secrets, then only the new one.
class HmacSecret final : public ClusterSecret {
 public:
  static constexpr std::size_t kLeastBytes = 16;

  /// Like `set`.
  explicit HmacSecret(std::string_view secret, std::string_view second_secret = {}) { set(secret, second_secret); }
  /// Throws std::invalid_argument, and changes nothing, if a secret is shorter than kLeastBytes.
  void set(std::string_view secret, std::string_view second_secret = {});

  std::string prove(std::string_view message) const override;
  bool verify(std::string_view message, std::string_view proof) const override;

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> secrets_;
};

/// The contents of three PEM files.
struct TlsCredentials {
  std::string certificate{};  ///< the node's certificate, followed by intermediate certificates
  std::string key{};          ///< without a pass phrase
  std::string authorities{};  ///< who may sign the certificates of other nodes; empty: the system's authorities
};

/// Speaks TLS 1.2 and 1.3. Asks no client for a certificate.
class ReplaceableTlsContext : public TlsContext {
 public:
  /// Makes new sessions use these credentials. Throws std::invalid_argument with the reason, and changes nothing, if a
  /// part is malformed, if the key does not belong to the certificate, or if the chain is not valid now.
  virtual void replace(const TlsCredentials& credentials) = 0;
  /// The earliest expiry of the certificate and its intermediate certificates.
  virtual std::chrono::sys_seconds certificate_expiry() const = 0;
};

/// Throws like `replace`, but takes a certificate that is not valid now: the machine's clock may not be set yet. Throws
/// std::runtime_error if the library was built without TLS.
std::shared_ptr<ReplaceableTlsContext> make_tls_context(const TlsCredentials& credentials);

/// For `ClientOptions::tls`: a context without a certificate, which only connects. `authorities` is the contents of a
/// PEM file; empty means the system's authorities. Throws like `make_tls_context`.
std::shared_ptr<const TlsContext> make_client_tls_context(const std::string& authorities = {});

/// Makes a new authority, and one certificate for all these names and IP addresses, valid from yesterday until
/// `lifetime` from now. The authority's key is thrown away, so nobody can sign anything else with it. Throws
/// std::invalid_argument if a host is malformed.
TlsCredentials make_development_certificate(const std::vector<std::string>& hosts,
                                            std::chrono::seconds lifetime = std::chrono::days(365));

/// Makes an authority for `issue_certificate`. Returns its certificate and its key, as PEM. Whoever has this text can
/// pose as any node.
std::string make_authority(std::chrono::seconds lifetime = std::chrono::days(3650));
/// Like `make_development_certificate`, but signed by a result of `make_authority`, and not valid for longer than this.
/// Also throws std::invalid_argument if `authority` is no such text, or has expired.
TlsCredentials issue_certificate(const std::string& authority, const std::vector<std::string>& hosts,
                                 std::chrono::seconds lifetime = std::chrono::days(365));

}  // namespace dht
