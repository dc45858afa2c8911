// RedisSession: the Redis side of one connection, without the socket. RedisProtocol makes the sessions of one worker.
//
// Commands on different hash slots run side by side. Commands on the same slot run one after the other, because the
// table may reorder operations that are under way together. Once a command has had to wait for this reason, the session
// sends such commands in a CommandBatch, until a batch has only one command.
//
// On the plain port, commands also keep their order across slots. A command waits in the reader while an earlier one is
// in flight, and later commands wait behind it. The CommandBatch then takes the writes of any slots and the reads
// between them, or only reads. Calls of one writing script do not wait for each other in different slots, because they
// cannot join a batch.
//
// A blocking command begins when all earlier commands are answered, and later ones wait behind it.
//
// Backpressure: no command begins while too many replies wait. Many clients send a whole pipeline before they read the
// first reply. So the session goes on reading while its output is full, up to `max_batch_bytes`. The session buffers
// these commands without running them, because their replies may be much larger. If such a client is stuck at the
// limit, each of its further commands gets an error, and the connection ends. If the session stopped reading instead,
// client and server would deadlock.
//
// Thread rule: used from the worker's thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "listener/protocol.h"
#include "pipeline/group_policy.h"
#include "redis/command.h"
#include "redis/protocol/command_reader.h"
#include "redis/reply_queue.h"
#include "redis/session/command_batch.h"
#include "redis/session/redirector.h"

namespace dhtd::redis {

class RedisSession;

class RedisProtocol final : public listener::Protocol {
 public:
  /// `service` must outlive this object and its sessions.
  RedisProtocol(RedisService& service, View view, std::uint16_t port = 0)
      : Protocol(service.requests), service_(service), view_(view), port_(port) {}

  /// Where the clients have connected.
  std::uint16_t port() const noexcept { return port_; }

  bool recognizes(char first_byte) const noexcept override { return first_byte == '*'; }
  std::unique_ptr<listener::ProtocolSession> open(listener::SessionHost& host) override;
  void handle_batch() override;

  /// Adds the parsed commands of `reader` to the batch. `handle_batch` then resumes `session`.
  void add_to_batch(RedisSession& session, const CommandReader& reader);
  /// Tells the table the keys of the parsed commands: see Table::expect.
  void announce_keys(const CommandReader& reader);

 private:
  void announce_keys();

  RedisService& service_;
  const View view_;
  const std::uint16_t port_;
  std::vector<RedisSession*> batch_;
  std::vector<std::string_view> keys_;
};

class RedisSession final : public listener::ProtocolSession {
 public:
  RedisSession(RedisProtocol& protocol, RedisService& service, View view, listener::SessionHost& host);

  std::size_t take(std::string_view bytes) override;
  bool wants_input() const noexcept override;
  std::size_t incomplete_bytes() const noexcept override { return reader_.incomplete_bytes(); }
  std::size_t held_bytes() const noexcept override;
  void resume() override;
  std::string_view output() const noexcept override { return is_dropped_ ? std::string_view() : replies_.unsent(); }
  void output_written(std::size_t bytes) override;

  void end_of_input() override;
  bool has_waiting_read() const noexcept override { return client_.blocked != nullptr; }
  void end_waiting_reads() override;
  void time_out() override { close_with_error("ERR Protocol error: the rest of the command did not arrive in time"); }
  bool refuse_backlog() override;
  bool is_refusing() const noexcept override { return refusal_.has_value(); }
  void finish() override;
  void stop_taking_requests() override;
  bool takes_writes() const noexcept override { return client_.view != View::sentinel; }
  void on_closed() override;
  bool goes_on_without_client() const noexcept override;
  listener::SessionEnd end() const noexcept override;

  std::size_t last_operation() const noexcept override { return last_operation_; }
  listener::Phase phase() const noexcept override;
  std::uint64_t progress() const noexcept override;
  /// Redis closes no idle connection, so its clients do not expect that.
  bool may_stay_idle() const noexcept override { return true; }
  bool has_subscription() const noexcept override { return subscriber_.is_subscribed(); }

 private:
  /// The state after `refuse_backlog`.
  struct Refusal {
    std::string next_reply{};
    std::uint64_t missing_replies = 0;
    bool is_input_malformed = false;  ///< further input is discarded
  };

  void parse();
  void run_commands();
  bool read_commands();
  void continue_refusing();
  bool admit();
  std::size_t operation_of(const Command* command) const noexcept;
  bool begin(Arguments arguments);
  bool take_turn(const CommandCall& call, SlotUse slots, Access access, std::optional<Translation>& batched);
  bool may_join_batch(SlotUse slots, Access access) const;
  bool may_write_follow() const;
  bool must_wait(const CommandCall& call, Access access) const;
  void end_wait();
  void check_primary(const CommandCall& call) const;
  void note_in_flight(const CommandCall& call, const BegunCommand& begun, SlotUse slots);
  bool passes_sentinel(const Command& command);
  bool needs_slots() const noexcept;
  void watch_time(const Command& command, Arguments arguments);
  bool is_grouping() const noexcept;
  void release_arguments();
  void send_batch();
  void write_messages();
  void stop_blocking();
  void refuse_command(Arguments arguments, std::string_view error, const Command* command);
  void queue(const Command& command, Arguments arguments, SlotUse slots);
  void reply_with(std::string_view reply, const Command* command);
  void close_with_error(std::string_view error);

  RedisProtocol& protocol_;
  RedisService& service_;
  listener::SessionHost& host_;
  access::Login& login_;
  activity::Client& observed_;
  listener::MemoryShare& memory_;
  const std::span<const Command> commands_;
  CommandReader reader_;
  ReplyQueue replies_;
  ClientState client_;
  Subscriber subscriber_{host_, service_};
  Redirector redirector_;
  CommandBatch command_batch_;   ///< empty outside of `resume`
  std::string transaction_key_;  ///< the first key after MULTI, for a slow EXEC
  pipeline::GroupPolicy group_policy_;
  pipeline::GroupMode grouping_ =
      pipeline::GroupMode::none;  ///< whether `command_batch_` takes writes of several slots
  // The numbers after the last commands of each kind that were in flight.
  ReplyQueue::CommandNumber end_of_writes_ = 0;
  ReplyQueue::CommandNumber end_of_reads_ = 0;
  ReplyQueue::CommandNumber end_of_scripts_ = 0;
  ReplyQueue::CommandNumber end_of_batch_ = 0;  ///< the number after the last command in `command_batch_`
  dht::Instant waits_since_{};                  ///< if `waits_in_order_`
  std::size_t last_script_ = 0;                 ///< a hash of the script of `end_of_scripts_`
  std::uint64_t begun_commands_ = 0;
  std::size_t last_operation_ = commands_.size();
  std::optional<Refusal> refusal_;
  unsigned unauthenticated_commands_ = 0;  ///< in a row
  bool is_client_ = false;
  bool uses_batches_ = false;
  bool groups_reads_ = false;     ///< the read that waits will begin a batch
  bool waits_in_order_ = false;   ///< the first command in `reader_` waits because of `must_wait`
  bool waits_for_room_ = false;   ///< a command waits because of the limits of ReplyQueue
  bool has_input_ended_ = false;  ///< the complete commands in `reader_` are the last ones
  bool is_dropped_ = false;       ///< the subscriber is too slow, so its output is not sent
  bool is_closing_ = false;       ///< no further command begins
};

}  // namespace dhtd::redis
