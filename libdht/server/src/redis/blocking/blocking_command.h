// BlockingCommand: what a command such as BRPOP or XREAD sends to the table, and what it makes of the answers. Pure
// logic: a BlockedClient sends the steps, and waits between the attempts.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "coordination/wait_lines.h"
#include "redis/transactions/translation.h"

namespace dhtd::redis {

using dht::coordination::Waiter;

class BlockingCommand {
 public:
  struct Verdict {
    enum class Kind : std::uint8_t {
      found,     ///< `reply` answers the result
      empty,     ///< the client waits
      diverted,  ///< `key` comes first, and needs an attempt
      failed,    ///< nothing was changed, unless the outcome is unknown
    };
    Kind kind = Kind::empty;
    std::size_t key = 0;
    std::string error_text{};  ///< empty for the usual text of the table's error
  };

  virtual ~BlockingCommand() = default;

  /// The steps of an attempt on one of `keys`. For Waiter::kNoKey they look at all keys. They refer to this object.
  virtual std::vector<Step> attempt(std::size_t key) = 0;
  /// Takes the answer to the last attempt, and tells `waiter` what it has found.
  virtual Verdict take(std::error_code error, const dht::TransactionResult& result, Waiter& waiter) = 0;
  virtual void reply(ReplyWriter& out, StepResults results) = 0;
  /// True if an attempt has found each key empty. Only then may the command time out.
  virtual bool has_seen_all_empty() const noexcept = 0;
  /// True if the element of an attempt would be lost with its reply.
  virtual bool erases() const noexcept { return false; }
  /// For a command that `erases`: the step that gives back what it has found. It owns its bytes.
  virtual Step restoration(StepResults /*results*/) const { return {}; }

  std::vector<std::string> keys;
  dht::coordination::Interest interest;
  std::optional<std::chrono::milliseconds> timeout;
};

}  // namespace dhtd::redis
