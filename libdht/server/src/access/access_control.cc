#include "access/access_control.h"

#include <algorithm>
#include <mutex>
#include <unordered_map>
#include <unordered_set>

namespace dhtd::access {

void AccessControl::set_tokens(const std::vector<Token>& tokens) {
  const std::lock_guard lock(mutex_);
  std::unordered_map<std::string_view, Account*> newest;
  for (Account& account : accounts_)
    newest[account.token().sha256] = &account;
  valid_.clear();
  for (const Token& token : tokens) {
    Account* const known = newest[token.sha256];
    valid_.push_back(known != nullptr && known->token() == token ? known
                                                                 : &accounts_.emplace_back(table_, audit_, token));
  }
  const std::unordered_set<const Account*> valid(valid_.begin(), valid_.end());
  for (Account& account : accounts_)
    account.set_revoked(!valid.contains(&account));
  ++revision_;
}

Account& AccessControl::account_for(const ClientOrigin& origin, const std::optional<PresentedToken>& presented) {
  if (policy_.requires_tls && !origin.has_tls) return tls_required_;
  if (!policy_.has_tokens) return origin.is_loopback || policy_.insecure ? unrestricted_ : not_loopback_;
  if (!presented) return no_token_;
  const std::shared_lock lock(mutex_);
  Account* found = &unknown_token_;
  for (Account* account : valid_) {
    if (equal_in_constant_time(account->token().sha256, presented->sha256)) found = account;
  }
  return presented->name.empty() || presented->name == found->token().name ? *found : unknown_token_;
}

const Account& AccessControl::account_named(std::string_view name) {
  if (!policy_.has_tokens) return unrestricted_;
  const std::shared_lock lock(mutex_);
  const auto found = std::ranges::find_if(valid_, [name](const Account* one) { return one->token().name == name; });
  return found != valid_.end() ? **found : unknown_token_;
}

}  // namespace dhtd::access
