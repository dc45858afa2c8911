// Claims: the keys for which parked transactions wait. A prepare yields to the claim of an older transaction. Otherwise
// younger ones could take two keys in turn for ever, and a transaction that needs both would never run.
//
// A parked request may end unseen, so a claim expires unless its request is parked again.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <span>
#include <string_view>
#include <vector>

#include <dht/scheduler.h>
#include <dht/transaction.h>

#include "wire/transaction.h"

namespace dht::replica {

class Claims {
 public:
  /// The id of a request that has none. Requests for the same keys share a claim, because they run together.
  static wire::TransactionId id_of(std::span<const TransactionStep> steps) noexcept {
    wire::TransactionId id = 0;
    for (const TransactionStep& step : steps)
      id = (id * 31) + hash_of(step);
    return id;
  }

  bool empty() const noexcept { return claims_.empty(); }

  void add(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps, Instant until) {
    const auto is_own = [&](const Claim& claim) { return claim.transaction.id == transaction.id; };
    if (const auto known = std::ranges::find_if(claims_, is_own); known != claims_.end()) {
      known->until = until;
      return;
    }
    Claim& claim = claims_.emplace_back(Claim{transaction, until});
    for (const TransactionStep& step : steps)
      claim.key_hashes.push_back(hash_of(step));
    std::ranges::sort(claim.key_hashes);
  }
  bool has_older(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps) const {
    const auto is_claimed = [&](const TransactionStep& step) {
      return std::ranges::any_of(claims_, [&transaction, hash = hash_of(step)](const Claim& claim) {
        return claim.transaction.is_older_than(transaction) && std::ranges::binary_search(claim.key_hashes, hash);
      });
    };
    return !empty() && std::ranges::any_of(steps, is_claimed);
  }

  // These return true if they have removed a claim.
  bool erase(wire::TransactionId id) {
    return std::erase_if(claims_, [id](const Claim& claim) { return claim.transaction.id == id; }) != 0;
  }
  bool erase_expired(Instant now) {
    return std::erase_if(claims_, [now](const Claim& claim) { return claim.until <= now; }) != 0;
  }

 private:
  struct Claim {
    wire::TransactionRef transaction{};
    Instant until{};
    std::vector<std::size_t> key_hashes{};  ///< sorted
  };

  static std::size_t hash_of(const TransactionStep& step) noexcept { return std::hash<std::string_view>{}(step.key); }

  std::vector<Claim> claims_;
};

}  // namespace dht::replica
