// KeyClaims: the keys that a transaction holds, so that younger writers cannot starve it. It claims the keys of its
// reads once it has lost a conflict, or reads one of the ContendedKeys. See "Holds" in doc/internals/transactions.md.
//
// Thread rule: may be used from any thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>

#include <dht/table.h>

#include "base/mutex.h"
#include "table/claim_hints.h"

namespace dht::coordination {

class KeyClaims {
 public:
  /// `clock` is the table's, and may be null.
  KeyClaims(Scheduler* clock, std::shared_ptr<base::ClaimHints> hints);

  /// Returns the priority under which the reads claim their keys, or zero.
  std::uint64_t claim(std::span<const TransactionStep> reads);
  std::uint64_t priority() const;
  /// Call this at once for each result of the table, because its versions tell the time.
  void note_result(const TransactionResult& result);
  /// Call this when the steps of a commit or a validation have succeeded.
  void note_ended(std::span<const TransactionStep> steps);
  /// Call `release` before the next attempt.
  void note_conflict(std::string_view lost_key);
  /// Call this after Errc::invalid_argument. A server of release 0.8.0 refuses a claim in that way, so there will be no
  /// further ones. Returns true if there was a claim.
  bool give_up();
  /// `done` may be called inside the call. If a release fails, its claim expires.
  void release(Table& table, Function<void()> done);

 private:
  std::uint64_t priority_since(Instant time) const;

  Scheduler* const clock_;
  const std::shared_ptr<base::ClaimHints> hints_;
  const Instant began_;
  mutable base::Mutex mutex_;
  std::uint64_t priority_ DHT_GUARDED_BY(mutex_) = 0;
  std::optional<std::int64_t> lead_ms_ DHT_GUARDED_BY(mutex_);  ///< the least bound for the ClockLead so far
  std::uint64_t priority_of_keys_ DHT_GUARDED_BY(mutex_) = 0;
  bool has_yielded_ DHT_GUARDED_BY(mutex_) = false;
  bool is_refused_ DHT_GUARDED_BY(mutex_) = false;
  std::set<std::string, std::less<>> keys_ DHT_GUARDED_BY(mutex_);
};

/// A null `clock` means the system's.
std::uint64_t random_of(Scheduler* clock);

}  // namespace dht::coordination
