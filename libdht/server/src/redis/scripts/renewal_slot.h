// RenewalSlot: the part of a renewal (renewal.h) in one hash slot. Pure logic: the owner sends `steps()` to the table,
// and passes the answer to `take`.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <system_error>

#include <dht/error.h>

#include "redis/transactions/optimistic_transaction.h"

namespace dhtd::redis {

class RenewalSlot {
 public:
  enum class State : std::uint8_t { stale, reading, ready, committing, committed, failed };

  explicit RenewalSlot(dht::Instant deadline) noexcept : work_{deadline} {}
  RenewalSlot(const RenewalSlot&) = delete;
  RenewalSlot& operator=(const RenewalSlot&) = delete;

  State state() const noexcept { return state_; }
  std::error_code error() const noexcept { return work_.error ? work_.error : dht::Errc::not_applied; }
  /// True if the last commit sets an expiry.
  bool writes() const noexcept { return writes_; }

  /// Returns false if the key is known. The key must outlive this object.
  bool add_key(std::string_view key) { return keys_.try_emplace(key).second; }
  /// A slot that is ready reads only its new keys, so that a busy key cannot lead a script to ever more keys. Any other
  /// slot starts over, or returns false if it is too late for that.
  bool begin_read(dht::Instant now);

  // These functions take steps of `EntryCopies::guarded_steps`.
  /// True if the step only checks its key, or lengthens an expiry. A TTL that was read may be too long by
  /// `clock_error`.
  bool allows(const Step& step, std::chrono::milliseconds clock_error) const;
  /// True if the last commit does all that the step asks for.
  bool covers(const Step& step) const;
  /// Returns false if there is nothing to send.
  bool begin_commit(std::span<Step> guarded);

  std::span<const Step> steps() const noexcept { return attempt_.steps(); }
  std::chrono::milliseconds timeout(dht::Instant now) const noexcept { return attempt_.timeout(now); }
  /// Only the answer to a read changes `entries`.
  void take(std::error_code error, dht::TransactionResult& result, dht::Instant now, EntryCopies& entries);

 private:
  struct KeyTtls {
    std::optional<std::chrono::milliseconds> read;  ///< nullopt if the key is absent, or does not expire
    std::optional<std::chrono::milliseconds> sent;  ///< in the last commit; zero if the key is only checked
  };

  ClientWork work_;
  OptimisticTransaction attempt_{CopyRules()};  ///< no command runs on its entries, so they need no limit
  std::map<std::string_view, KeyTtls> keys_;
  State state_ = State::stale;
  bool writes_ = false;
};

}  // namespace dhtd::redis
