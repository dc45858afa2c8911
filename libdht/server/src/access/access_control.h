// AccessControl: decides which Account a client has.
//
// No account is destroyed before this object, so a request that has begun can end even if its token is removed.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <optional>
#include <shared_mutex>
#include <string>
#include <vector>

#include "access/account.h"

namespace dhtd::access {

struct AccessPolicy {
  /// True: every client needs a token, also over loopback, because a proxy on this machine may speak for anybody.
  bool has_tokens = false;
  bool insecure = false;  ///< without tokens: all clients may do everything, also those on other machines
  bool requires_tls = false;
};

/// Where a connection comes from.
struct ClientOrigin {
  std::string address{};
  bool is_loopback = false;
  bool has_tls = false;
};

struct PresentedToken {
  std::string name;  ///< empty if the client gave no name
  std::string sha256;
};

class AccessControl {
 public:
  /// `table` and `audit` must outlive this object.
  AccessControl(dht::Table& table, AuditLog& audit, AccessPolicy policy)
      : table_(table), audit_(audit), policy_(policy) {}

  /// Replaces all tokens.
  void set_tokens(const std::vector<Token>& tokens);
  /// Changes when `account_for` may give another result. Never zero.
  std::uint64_t revision() const noexcept { return revision_.load(std::memory_order_acquire); }
  /// A client that is not authenticated gets an account with the role `nobody`.
  Account& account_for(const ClientOrigin& origin, const std::optional<PresentedToken>& presented);
  /// Only for fair shares, and never for rights. All unknown names have the same account.
  const Account& account_named(std::string_view name);

  const AccessPolicy& policy() const noexcept { return policy_; }
  AuditLog& audit() const noexcept { return audit_; }

 private:
  dht::Table& table_;
  AuditLog& audit_;
  const AccessPolicy policy_;
  Account unrestricted_{table_, audit_, {.role = Role::operate}};
  Account not_loopback_{table_, audit_, {}, RefusalReason::not_loopback};
  Account tls_required_{table_, audit_, {}, RefusalReason::tls_required};
  Account no_token_{table_, audit_, {}, RefusalReason::no_token};
  Account unknown_token_{table_, audit_, {}, RefusalReason::unknown_token};
  std::atomic<std::uint64_t> revision_ = 1;

  std::shared_mutex mutex_;       // guards the members below
  std::deque<Account> accounts_;  ///< of all tokens that were ever valid
  std::vector<Account*> valid_;
};

}  // namespace dhtd::access
