#include "access/credential_files.h"

#include <algorithm>
#include <filesystem>
#include <functional>
#include <stdexcept>
#include <utility>

#include <dht/text.h>

#include "access/authority_expiry.h"
#include "access/secret_file.h"

namespace dhtd {
namespace {

/// A script or an editor may be in the middle of writing the file.
constexpr std::chrono::seconds kRevocationDelay{5};

}  // namespace

CredentialFiles::CredentialFiles(const dht::ServerOptions& options, const dht::LogSink& log)
    : log_(log), tokens_file_(options.tokens_file) {
  const auto watch = [&](const char* what, std::vector<std::string> paths, auto apply) {
    std::erase(paths, "");
    if (!paths.empty()) files_.emplace_back(what, std::move(paths), std::bind_front(apply, this), log);
  };
  watch("tokens", {options.tokens_file}, &CredentialFiles::apply_tokens);
  if (!files_.empty()) files_.back().delay_empty_file(kRevocationDelay, kPollInterval);
  watch("cluster secret", {options.cluster_secret_file}, &CredentialFiles::apply_secrets);
  if (options.tls != dht::TlsMode::off) {
    watch("certificate", {options.tls_certificate_file, options.tls_key_file, options.tls_authority_file},
          &CredentialFiles::apply_certificate);
    if (tls_->certificate_expiry() <
        std::chrono::time_point_cast<std::chrono::seconds>(std::chrono::system_clock::now())) {
      log(dht::LogLevel::error,
          "a certificate in " + options.tls_certificate_file +
              " has expired, so clients and other nodes refuse it. Replace the file; no restart is needed");
    }
  }
  // Without a secret, a client on this machine could pose as a node, and would need no token.
  if (!secret_ && !options.tokens_file.empty()) {
    secret_ = std::make_shared<dht::HmacSecret>(access::random_secret());
    log(dht::LogLevel::warning,
        "no other node can connect, because this node has --tokens and no --cluster-secret-file. For a cluster, give "
        "all nodes the same secret: dhtd make-secret FILE");
  }
  peer_security_ = {.secret = secret_,
                    .insecure = options.insecure,
                    .tls = tls_,
                    .is_tls_optional = options.tls == dht::TlsMode::optional};
}

void CredentialFiles::watch_tokens(access::AccessControl& control) {
  control_ = &control;
  control.set_tokens(tokens_);
}

void CredentialFiles::poll() {
  std::ranges::for_each(files_, &WatchedFiles::poll);
  has_refused_file_ = std::ranges::any_of(files_, &WatchedFiles::is_refused);
  if (!tokens_file_.empty() && files_.front().is_refused()) return revoke_missing_tokens();
  missing_for_.clear();
}

/// A malformed line must not keep alive a token that was removed from another one.
void CredentialFiles::revoke_missing_tokens() {
  std::map<std::string, access::Token> remaining;
  try {
    const std::string text = std::filesystem::exists(tokens_file_) ? read_small_file(tokens_file_) : "";
    for (const access::Token& token : access::find_remaining(tokens_, text))
      remaining.emplace(token.sha256, token);
  } catch (const std::exception&) {
    return;  // a file that cannot be read may still have all tokens
  }
  std::vector<access::Token> valid;
  for (const access::Token& token : tokens_) {
    const auto found = remaining.find(token.sha256);
    std::chrono::milliseconds& missing_for = missing_for_[token.sha256];
    const bool is_unchanged = found != remaining.end() && found->second == token;
    missing_for = is_unchanged ? std::chrono::milliseconds::zero() : missing_for + kPollInterval;
    if (missing_for < kRevocationDelay) {
      valid.push_back(token);
    } else if (found != remaining.end()) {
      valid.push_back(found->second);
    }
  }
  if (valid == tokens_) return;
  log_(dht::LogLevel::warning, std::string(dht::kAuditLinePrefix) + "although " + tokens_file_ +
                                   " cannot be used as a whole: " + access::describe_changes(tokens_, valid));
  tokens_ = std::move(valid);
  if (control_ != nullptr) control_->set_tokens(tokens_);
  files_.front().forget_applied();
}

std::string CredentialFiles::apply_tokens(const std::vector<std::string>& texts) {
  const std::vector<access::Token> before = std::exchange(tokens_, access::parse_tokens(texts.front()));
  if (control_ != nullptr) control_->set_tokens(tokens_);
  if (const std::string warning = access::quoted_prefix_warning(tokens_); !warning.empty())
    log_(dht::LogLevel::warning, warning);
  return access::describe_changes(before, tokens_);
}

std::string CredentialFiles::apply_secrets(const std::vector<std::string>& texts) {
  std::vector<std::string> secrets = access::parse_secret_file(texts.front());
  const std::size_t lines = secrets.size();
  if (lines == 0 || lines > 2)
    throw std::invalid_argument(
        "the file must have one or two lines with a secret that does not begin with #. "
        "dhtd make-secret writes such a line");
  secrets.resize(2);
  secret_ ? secret_->set(secrets[0], secrets[1])
          : void(secret_ = std::make_shared<dht::HmacSecret>(secrets[0], secrets[1]));
  return lines == 1 ? "one secret" : "two secrets";
}

std::string CredentialFiles::apply_certificate(const std::vector<std::string>& texts) {
  const bool has_authority = texts.size() > 2;
  // An empty text would make the node trust all authorities of the system.
  if (has_authority && dht::decode_text(texts[2]).empty()) throw std::invalid_argument("the authority's file is empty");
  const dht::TlsCredentials credentials{dht::decode_text(texts[0]), dht::decode_text(texts[1]),
                                        has_authority ? dht::decode_text(texts[2]) : ""};
  if (tls_) tls_->replace(credentials);
  has_new_certificate_ = tls_ != nullptr;
  if (!tls_) tls_ = dht::make_tls_context(credentials);
  authority_expiry_ = access::find_authority_expiry(credentials.certificate, credentials.authorities);
  earliest_expiry_ = std::min(tls_->certificate_expiry(), authority_expiry_.value_or(std::chrono::sys_seconds::max()));
  return {};
}

}  // namespace dhtd
