// BlockedClient: one call of a blocking command, from its first attempt to its reply. The rules and their reasons are
// in libdht/doc/internals/queues.md.
//
// An attempt in flight is never cancelled, because it may have popped. A timeout, a stop and the client's end wait for
// it.
//
// Thread rule: used from the connection's thread.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <system_error>

#include "redis/blocking/blocking_command.h"
#include "redis/command.h"

namespace dhtd::redis {

class BlockedClient final : public Waiter {
 public:
  /// Returns false, and leaves the Replier untouched, if the call does not block. May throw CommandError.
  static bool begin(const CommandCall& call, Replier& replier);
  BlockedClient(const CommandCall& call, std::unique_ptr<BlockingCommand> command, Replier replier);

  /// The client has gone. What an attempt in flight has popped goes back.
  void abandon();
  /// The server stops. Unless an attempt in flight finds something, the connection ends without a reply: all libraries
  /// then connect again, but some end their workers after an error.
  void stop();

 private:
  using Answered = void (BlockedClient::*)(std::error_code, const dht::TransactionResult&);

  std::shared_ptr<BlockedClient> self() { return std::static_pointer_cast<BlockedClient>(shared_from_this()); }
  bool has_gone() const noexcept;
  void wake(std::size_t key) override;
  void go_on(std::size_t key);
  void send(std::span<const Step> steps, Answered answered);
  void attempt(std::size_t key);
  void on_answer(std::error_code error, const dht::TransactionResult& result);
  void on_failure(std::error_code error, const std::string& text);
  void wait();
  void restore();
  void on_restored(std::error_code error, const dht::TransactionResult& result);
  void note_loss(std::error_code cause);
  void reply(auto write);
  void close();
  void end();

  RedisService& service_;
  ClientState& client_;
  access::Account& account_;
  const std::shared_ptr<dht::coordination::WaitLines> lines_;
  const std::unique_ptr<BlockingCommand> command_;
  Replier replier_;
  std::optional<dht::Instant> timeout_at_;
  std::size_t key_ = 0;  ///< of the last attempt
  std::optional<Step> restoration_;
  unsigned restorations_ = 0;
  bool is_in_flight_ = false;
  bool is_paused_ = false;  ///< the last attempt must be repeated
  bool is_abandoned_ = false;
  bool is_stopping_ = false;
  bool has_ended_ = false;
};

}  // namespace dhtd::redis
