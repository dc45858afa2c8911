#include "access/authority_expiry.h"

#include <algorithm>
#include <array>
#include <span>

#include <arpa/inet.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>

namespace dhtd::access {
namespace {

/// Ends the search among authorities that have signed each other.
constexpr int kMostAuthorityLevels = 4;

/// Empty if the text is malformed.
class CertificateList {
 public:
  explicit CertificateList(std::string pem) {
    const gnutls_datum_t text{reinterpret_cast<unsigned char*>(pem.data()), static_cast<unsigned>(pem.size())};
    gnutls_x509_crt_t* first = nullptr;
    unsigned size = 0;
    if (gnutls_x509_crt_list_import2(&first, &size, &text, GNUTLS_X509_FMT_PEM, 0) >= 0) all_ = {first, size};
  }
  ~CertificateList() {
    std::ranges::for_each(all_, gnutls_x509_crt_deinit);
    (gnutls_free)(all_.data());
  }
  CertificateList(const CertificateList&) = delete;
  CertificateList& operator=(const CertificateList&) = delete;

  std::span<const gnutls_x509_crt_t> all() const noexcept { return all_; }

 private:
  std::span<gnutls_x509_crt_t> all_;
};

/// Checks the signature, because an authority and its successor often have the same name.
bool has_signed(gnutls_x509_crt_t authority, gnutls_x509_crt_t certificate) {
  constexpr unsigned kAtAnyTime = GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;
  unsigned faults = 0;
  return gnutls_x509_crt_verify(certificate, &authority, 1, kAtAnyTime, &faults) >= 0 && faults == 0;
}

constexpr std::chrono::sys_seconds kNoSigner = std::chrono::sys_seconds::min();

std::chrono::sys_seconds expiry_of_signers(gnutls_x509_crt_t certificate, const CertificateList& trusted, int levels) {
  std::chrono::sys_seconds latest = kNoSigner;
  if (levels == 0 || gnutls_x509_crt_check_issuer(certificate, certificate) != 0) return latest;
  for (gnutls_x509_crt_t authority : trusted.all()) {
    if (!has_signed(authority, certificate)) continue;
    const std::chrono::sys_seconds own{std::chrono::seconds(gnutls_x509_crt_get_expiration_time(authority))};
    const std::chrono::sys_seconds above = expiry_of_signers(authority, trusted, levels - 1);
    latest = std::max(latest, above == kNoSigner ? own : std::min(own, above));
  }
  return latest;
}

}  // namespace

std::optional<std::chrono::sys_seconds> find_authority_expiry(const std::string& chain,
                                                              const std::string& authorities) {
  const CertificateList certificates(chain);
  const CertificateList trusted(authorities);
  for (gnutls_x509_crt_t certificate : certificates.all()) {
    const auto latest = expiry_of_signers(certificate, trusted, kMostAuthorityLevels);
    if (latest != kNoSigner) return latest;
  }
  return std::nullopt;
}

std::set<std::string> certified_hosts(const std::string& chain) {
  const CertificateList certificates(chain);
  std::set<std::string> hosts;
  for (unsigned index = 0; !certificates.all().empty(); ++index) {
    std::array<char, 1024> name{};
    std::array<char, INET6_ADDRSTRLEN> address{};
    std::size_t size = name.size();
    const int type = gnutls_x509_crt_get_subject_alt_name(certificates.all()[0], index, name.data(), &size, nullptr);
    if (type < 0) break;
    if (type == GNUTLS_SAN_DNSNAME) hosts.emplace(name.data(), size);
    if (type == GNUTLS_SAN_IPADDRESS)
      hosts.emplace(inet_ntop(size == 4 ? AF_INET : AF_INET6, name.data(), address.data(), address.size()));
  }
  return hosts;
}

}  // namespace dhtd::access
