// Login: who the client of one connection is. If the tokens change, the connection's next request gets the new rights.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "access/access_control.h"

namespace dhtd::access {

class Login {
 public:
  /// `control` must exist as long as this object is used.
  Login(AccessControl& control, ClientOrigin origin) : control_(&control), origin_(std::move(origin)) {}

  Account& account() {
    if (const std::uint64_t revision = control_->revision(); revision != revision_) {
      account_ = &control_->account_for(origin_, presented_);
      revision_ = revision;
    }
    return *account_;
  }

  /// `name` may be empty.
  void present_token(std::string_view name, std::string_view token) {
    presented_ = {std::string(name), sha256_of(token)};
    revision_ = 0;
  }
  void withdraw_token() noexcept {
    presented_.reset();
    revision_ = 0;
  }
  void note_tls() noexcept {
    origin_.has_tls = true;
    revision_ = 0;
  }

  const ClientOrigin& origin() const noexcept { return origin_; }
  bool needs_token() const noexcept { return control_->policy().has_tokens; }
  void log_refusal(RefusalReason reason, std::string_view what) {
    control_->audit().log_refusal(reason, account().client_name(origin_.address), what);
  }

 private:
  AccessControl* control_;
  ClientOrigin origin_;
  std::optional<PresentedToken> presented_;
  Account* account_ = nullptr;
  std::uint64_t revision_ = 0;  ///< of `control_` when `account_` was looked up; zero if it must be looked up
};

}  // namespace dhtd::access
