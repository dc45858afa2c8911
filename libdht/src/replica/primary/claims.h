// Claims: the keys for which parked transactions wait. A prepare yields to the claim of an older transaction. Otherwise
// younger ones could take two keys in turn for ever, and a transaction that needs both would never run.
//
// A *hold* is the claim of a client that has read the keys, and computes its writes. All younger writes yield to it,
// because they would make its commit fail. It promises nothing: the versions still decide.
//
// A parked request or a client may end unseen, so a claim expires unless a request renews it.
//
// Thread rule: guarded by the replica's lock. Pure.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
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

  /// The holder with this priority. It is younger than its own prepares and intents, whatever their home is.
  static wire::TransactionRef holder(std::uint64_t priority) noexcept { return {priority, UINT32_MAX, priority}; }

  void add(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps, Instant until) {
    Claim& claim = renew(transaction, until);
    if (claim.key_hashes.empty()) add_keys(claim, steps);
  }
  /// A holder may claim further keys.
  void hold(std::uint64_t priority, std::span<const TransactionStep> steps, Instant until) {
    Claim& claim = renew(holder(priority), until);
    claim.is_hold = true;
    add_keys(claim, steps);
  }

  bool has_older(const wire::TransactionRef& transaction, std::span<const TransactionStep> steps,
                 bool with_holds = true) const {
    return has_claim_on(steps, true, [&](const Claim& claim) {
      return (with_holds || !claim.is_hold) && claim.transaction.is_older_than(transaction);
    });
  }
  /// Only the steps that write count, unless `with_reads` is set.
  bool has_older_hold(std::uint64_t priority, std::span<const TransactionStep> steps, bool with_reads) const {
    const auto is_older_hold = [priority](const Claim& claim) {
      return claim.is_hold && claim.transaction.priority < priority;
    };
    return has_claim_on(steps, with_reads, is_older_hold);
  }

  /// Returns true if it has removed a claim.
  bool erase(wire::TransactionId id) {
    return std::erase_if(claims_, [id](const Claim& claim) { return claim.transaction.id == id; }) != 0;
  }
  void erase_expired(Instant now) {
    std::erase_if(claims_, [now](const Claim& claim) { return claim.until <= now; });
  }

 private:
  struct Claim {
    wire::TransactionRef transaction{};
    Instant until{};
    std::vector<std::size_t> key_hashes{};  ///< sorted
    bool is_hold = false;
  };

  static std::size_t hash_of(const TransactionStep& step) noexcept { return std::hash<std::string_view>{}(step.key); }

  static void add_keys(Claim& claim, std::span<const TransactionStep> steps) {
    std::vector<std::size_t>& hashes = claim.key_hashes;
    for (const TransactionStep& step : steps)
      hashes.push_back(hash_of(step));
    std::ranges::sort(hashes);
    hashes.erase(std::ranges::unique(hashes).begin(), hashes.end());
  }

  Claim& renew(const wire::TransactionRef& transaction, Instant until) {
    const auto is_own = [&](const Claim& claim) { return claim.transaction.id == transaction.id; };
    const auto known = std::ranges::find_if(claims_, is_own);
    if (known == claims_.end()) return claims_.emplace_back(Claim{transaction, until});
    known->until = until;
    return *known;
  }

  bool has_claim_on(std::span<const TransactionStep> steps, bool with_reads, auto counts) const {
    const auto is_claimed = [&](const TransactionStep& step) {
      if (!with_reads && !step.may_write()) return false;
      return std::ranges::any_of(claims_, [&counts, hash = hash_of(step)](const Claim& claim) {
        return counts(claim) && std::ranges::binary_search(claim.key_hashes, hash);
      });
    };
    return !empty() && std::ranges::any_of(steps, is_claimed);
  }

  std::vector<Claim> claims_;
};

}  // namespace dht::replica
