#include <gnutls/crypto.h>

#include <dht/gnutls.h>

#include "handles.h"

namespace dht {
namespace {

constexpr std::size_t kHmacBytes = 32;

}  // namespace

void HmacSecret::set(std::string_view secret, std::string_view second_secret) {
  if (secret.size() < kLeastBytes || (!second_secret.empty() && second_secret.size() < kLeastBytes)) {
    throw std::invalid_argument("a cluster secret must have at least " + std::to_string(kLeastBytes) + " bytes");
  }
  const std::lock_guard lock(mutex_);
  secrets_ = {std::string(secret)};
  if (!second_secret.empty()) secrets_.emplace_back(second_secret);
}

/// A proof has one HMAC for each secret.
std::string HmacSecret::prove(std::string_view message) const {
  const std::lock_guard lock(mutex_);
  std::string proof;
  for (const std::string& secret : secrets_) {
    unsigned char hmac[kHmacBytes];
    gnutls::check(
        gnutls_hmac_fast(GNUTLS_MAC_SHA256, secret.data(), secret.size(), message.data(), message.size(), hmac));
    proof.append(std::begin(hmac), std::end(hmac));
  }
  return proof;
}

bool HmacSecret::verify(std::string_view message, std::string_view proof) const {
  if (proof.size() != kHmacBytes && proof.size() != 2 * kHmacBytes) return false;
  const std::string expected = prove(message);
  bool matches = false;
  for (std::size_t own = 0; own < expected.size(); own += kHmacBytes) {
    for (std::size_t given = 0; given < proof.size(); given += kHmacBytes)
      matches |= gnutls_memcmp(&expected[own], &proof[given], kHmacBytes) == 0;
  }
  return matches;
}

}  // namespace dht
