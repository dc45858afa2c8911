// CredentialFiles: the tokens, the cluster secret and the certificate that the options name, kept up to date.
//
// Thread rule: one thread calls the methods that are not const. Only this thread may call `tokens` and
// `authority_expiry`. The other const methods may be called from any thread.
#pragma once

#include <atomic>
#include <chrono>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <dht/gnutls.h>
#include <dht/server_options.h>

#include "access/access_control.h"
#include "access/watched_files.h"

namespace dhtd {

class CredentialFiles {
 public:
  static constexpr std::chrono::milliseconds kPollInterval{500};

  /// Reads all files. Throws std::runtime_error if one of them cannot be used.
  CredentialFiles(const dht::ServerOptions& options, const dht::LogSink& log);

  /// Gives `control` the tokens, now and after each change.
  void watch_tokens(access::AccessControl& control);
  void poll();
  /// True once after each change of the certificate or the authorities.
  bool take_certificate_change() noexcept { return std::exchange(has_new_certificate_, false); }

  const dht::PeerSecurity& peer_security() const noexcept { return peer_security_; }
  std::optional<std::chrono::sys_seconds> certificate_expiry() const {
    return tls_ ? std::optional(tls_->certificate_expiry()) : std::nullopt;
  }
  /// See access::find_authority_expiry.
  std::optional<std::chrono::sys_seconds> authority_expiry() const noexcept { return authority_expiry_; }
  /// Of the certificate and its authority.
  std::optional<std::chrono::sys_seconds> earliest_expiry() const {
    return tls_ ? std::optional(earliest_expiry_.load()) : std::nullopt;
  }
  const std::vector<access::Token>& tokens() const noexcept { return tokens_; }
  /// See WatchedFiles::is_refused.
  bool has_refused_file() const noexcept { return has_refused_file_; }

 private:
  std::string apply_tokens(const std::vector<std::string>& texts);
  void revoke_missing_tokens();
  std::string apply_secrets(const std::vector<std::string>& texts);
  std::string apply_certificate(const std::vector<std::string>& texts);

  const dht::LogSink log_;
  const std::string tokens_file_;
  std::vector<access::Token> tokens_;
  /// While the file is refused: for how long it has lacked a token with its present rights, by the token's hash.
  std::map<std::string, std::chrono::milliseconds> missing_for_;
  access::AccessControl* control_ = nullptr;
  std::shared_ptr<dht::HmacSecret> secret_;
  std::shared_ptr<dht::ReplaceableTlsContext> tls_;
  std::optional<std::chrono::sys_seconds> authority_expiry_;
  std::atomic<std::chrono::sys_seconds> earliest_expiry_{std::chrono::sys_seconds()};
  dht::PeerSecurity peer_security_;
  std::list<WatchedFiles> files_;
  std::atomic<bool> has_refused_file_ = false;
  bool has_new_certificate_ = false;
};

}  // namespace dhtd
