#include "redis/session/redis_session.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "redis/blocking/blocked_client.h"
#include "redis/command_table.h"
#include "redis/protocol/error_texts.h"
#include "redis/topology/sentinel_port.h"

namespace dhtd::redis {
namespace {

/// The most commands whose keys are announced together.
constexpr std::size_t kCommandsTogether = 32;
/// After this many commands the other connections of the worker get their turn.
constexpr std::uint64_t kCommandsInARow = 512;
/// Commands on large values do not add up meanwhile, because the node limits the bytes that one turn touches.
constexpr std::uint64_t kCommandsBetweenClockReads = 4;
/// An incomplete command makes progress each time this many more bytes have arrived.
constexpr std::size_t kProgressBytes = 1024;
/// EXEC answers all commands without keys in one step, and INFO or COMMAND take long.
constexpr std::size_t kMostQueuedWithoutKeys = 1024;
/// Enough for the commands that libraries send together with a wrong token.
constexpr unsigned kMostUnauthenticatedCommands = 16;
/// The most input that is still carried out after its client has gone.
constexpr std::size_t kMostOrphanedBytes = 1024 * 1024;

std::size_t memory_of_command(Arguments arguments) noexcept {
  return bytes_of(arguments) + arguments.size() * kWordOverhead;
}

/// In RESP2 a client cannot tell the reply to another command from a message.
void check_use_by_subscriber(const Command& command, RespVersion version) {
  if (command.is_for_subscribers || version == RespVersion::three) return;
  throw CommandError("ERR Can't execute '" + std::string(command.name) +
                     "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context");
}

void check_use_on_sentinel_port(const Command& command) {
  constexpr std::string_view kOthers[] = {"auth",  "client|getname", "client|id", "client|setinfo", "client|setname",
                                          "hello", "info",           "ping",      "psubscribe",     "punsubscribe",
                                          "quit",  "reset",          "role",      "subscribe",      "unsubscribe"};
  if (command.parent_name() == "sentinel" || std::ranges::count(kOthers, command.name) != 0) return;
  throw CommandError("ERR unknown command '" + std::string(command.name) +
                     "': this port is only a Sentinel, so nothing was changed. Use the Sentinel mode of your client, "
                     "or connect to --port.");
}

}  // namespace

std::unique_ptr<listener::ProtocolSession> RedisProtocol::open(listener::SessionHost& host) {
  return std::make_unique<RedisSession>(*this, service_, view_, host);
}

void RedisProtocol::add_to_batch(RedisSession& session, const CommandReader& reader) {
  batch_.push_back(&session);
  reader.add_likely_keys(keys_);
  if (keys_.size() >= kCommandsTogether) handle_batch();
}

void RedisProtocol::handle_batch() {
  announce_keys();
  for (RedisSession* session : batch_)
    session->resume();
  batch_.clear();
}

void RedisProtocol::announce_keys(const CommandReader& reader) {
  reader.add_likely_keys(keys_);
  announce_keys();
}

void RedisProtocol::announce_keys() {
  if (keys_.size() > 1) service_.unchecked_table.expect(keys_);
  keys_.clear();
}

RedisSession::RedisSession(RedisProtocol& protocol, RedisService& service, View view, listener::SessionHost& host)
    : protocol_(protocol),
      service_(service),
      host_(host),
      login_(host.login()),
      observed_(host.client()),
      memory_(host.memory()),
      commands_(all_commands()),
      reader_(service.limits.max_batch_bytes),
      replies_(host, service.admin, service.limits, protocol.meter(), service.unsupported),
      client_{.view = view, .port = protocol.port(), .id = observed_.id()} {
  ++service.connections;
}

std::size_t RedisSession::take(std::string_view bytes) {
  if (is_closing_ || (refusal_ && refusal_->is_input_malformed) || !admit()) return bytes.size();
  reader_.append(bytes);
  if (!reader_.has_command()) {
    parse();
    protocol_.add_to_batch(*this, reader_);
  }
  return bytes.size();
}

/// Ends the connection and returns false if the client is refused with any token, or if there are too many clients.
bool RedisSession::admit() {
  if (is_client_) return true;
  const access::Account& account = login_.account();
  const access::RefusalReason reason = account.refusal_reason();
  if (account.is_authenticated()) {
    is_client_ = host_.admit_client();
    if (!is_client_) close_with_error("ERR max number of clients reached");
  } else if (reason == access::RefusalReason::not_loopback || reason == access::RefusalReason::tls_required) {
    login_.log_refusal(reason, "a Redis connection");
    close_with_error("DENIED " + account.explain_refusal(access::Role::read));
  }
  return !is_closing_;
}

void RedisSession::parse() {
  login_.account().is_authenticated() ? reader_.parse(kCommandsTogether) : reader_.parse_unauthenticated();
}

std::size_t RedisSession::held_bytes() const noexcept {
  const std::size_t transaction_bytes = client_.watched_bytes + (client_.queued ? client_.queued->bytes : 0);
  return std::max(reader_.waiting_bytes(), reader_.incomplete_bytes()) + transaction_bytes + replies_.held_bytes() +
         subscriber_.held_bytes();
}

bool RedisSession::wants_input() const noexcept {
  if (is_closing_ || has_input_ended_) return false;
  if (!reader_.has_command()) return true;
  // The commands that arrive during a wait join the next group.
  const bool forms_group = grouping_ != pipeline::GroupMode::none || groups_reads_;
  const bool fills_group = waits_in_order_ && forms_group && reader_.waiting_bytes() < pipeline::kMostGroupBytes;
  return !refusal_ && (fills_group || replies_.is_output_full()) &&
         reader_.waiting_bytes() < service_.limits.max_batch_bytes && memory_.is_fair(held_bytes());
}

bool RedisSession::refuse_backlog() {
  if (refusal_ || is_closing_ || has_input_ended_ || !reader_.has_command() || !replies_.is_output_full()) return false;
  const bool is_at_own_limit = reader_.waiting_bytes() >= service_.limits.max_batch_bytes;
  const std::string cause = is_at_own_limit ? "an unread pipeline is over the limit of " +
                                                  std::to_string(service_.limits.max_batch_bytes) +
                                                  " bytes (option --max-batch-bytes)"
                                            : "there is no memory for an unread pipeline (option --max-request-memory)";
  host_.log_refusal(cause);
  refusal_ = Refusal{error_reply("ERR this command and all later ones were not carried out: " + cause +
                                 ". Connect again, and read the replies after fewer commands.")};
  return true;
}

/// Every command gets a reply, because libraries show an error only after they have read all replies of a pipeline.
void RedisSession::continue_refusing() {
  for (std::uint64_t dropped = 0;; ++dropped, ++begun_commands_, ++refusal_->missing_replies) {
    if (!reader_.has_command()) parse();
    if (!reader_.has_command() || dropped == 16 * kCommandsInARow) break;
    reader_.pop();
  }
  if (reader_.has_command()) {
    host_.resume_later();
  } else if (!reader_.failure().empty()) {
    refusal_->is_input_malformed = true;
    reader_.clear();
  }
  for (; refusal_->missing_replies > 0 && replies_.has_room(); --refusal_->missing_replies)
    reply_with(std::exchange(refusal_->next_reply, "-ERR not carried out: pipeline too long\r\n"), nullptr);
  replies_.continue_long_reply();
  waits_for_room_ = refusal_->missing_replies > 0;
  is_closing_ = !waits_for_room_ && !reader_.has_command() && (has_input_ended_ || refusal_->is_input_malformed);
}

void RedisSession::resume() {
  if (!reader_.empty() || has_input_ended_ || refusal_ || subscriber_.is_active() || replies_.has_long_reply())
    run_commands();
}

void RedisSession::run_commands() {
  bool has_time = host_.enter_and_check_time();
  if (subscriber_.is_active()) {
    write_messages();
    has_time = host_.has_time();
  }
  if (refusal_ && !is_closing_) return continue_refusing();
  std::uint64_t begun = 0;
  std::uint64_t next_check = kCommandsBetweenClockReads;
  while (!is_closing_ && client_.blocked == nullptr && (reader_.has_command() || read_commands())) {
    waits_for_room_ = !replies_.has_room();
    if (waits_for_room_) break;
    // A batch has limits of its own, and the end of the turn would end it.
    if (begun >= next_check && command_batch_.size() <= 1) {
      has_time = begun < kCommandsInARow && host_.has_time();
      next_check = begun + kCommandsBetweenClockReads;
    }
    if (!has_time) {
      host_.resume_later();
      break;
    }
    if (!begin(reader_.front())) break;
    reader_.pop();
    if (!command_batch_.empty() && !reader_.has_command()) release_arguments();
    ++begun;
    ++client_.commands;
    unauthenticated_commands_ = login_.account().is_authenticated() ? 0 : unauthenticated_commands_ + 1;
    if (client_.has_quit || unauthenticated_commands_ == kMostUnauthenticatedCommands || !admit()) is_closing_ = true;
  }
  send_batch();
  replies_.continue_long_reply();
  begun_commands_ += begun;
  if (has_input_ended_) stop_blocking();
  if (is_closing_) reader_.clear();
}

void RedisSession::end_of_input() {
  has_input_ended_ = true;
  end_waiting_reads();
}

void RedisSession::end_waiting_reads() {
  if (client_.blocked != nullptr) client_.blocked->abandon();
}

void RedisSession::finish() {
  has_input_ended_ = true;
  stop_blocking();
}

void RedisSession::stop_taking_requests() {
  is_closing_ = true;
  stop_blocking();
}

void RedisSession::stop_blocking() {
  if (client_.blocked != nullptr) client_.blocked->stop();
}

/// A subscriber gets no error, because clients expect none between messages. They subscribe again if the connection
/// ends.
void RedisSession::write_messages() {
  const std::error_code error = subscriber_.write_messages(replies_, client_.version);
  if (!error) return;
  is_dropped_ = error == dht::Errc::overloaded;
  if (is_dropped_) host_.log_refusal("closed, because it has not read 32 MiB of messages that it has subscribed to");
  is_closing_ = true;
  on_closed();
}

void RedisSession::on_closed() {
  end_waiting_reads();
  replies_.break_off();
  subscriber_.clear();
}

/// Returns true if it has found a complete command.
bool RedisSession::read_commands() {
  parse();
  if (reader_.has_command()) {
    protocol_.announce_keys(reader_);
    return true;
  }
  if (!reader_.failure().empty()) {
    host_.log_refusal(reader_.failure().substr(0, reader_.failure().find(", got")));  // no client's byte in the log
    close_with_error("ERR Protocol error: " + reader_.failure());
  } else if (reader_.incomplete_bytes() > listener::kSmallRequestBytes && !memory_.try_hold(held_bytes())) {
    close_with_error(error_text(dht::Errc::overloaded));
  }
  if (has_input_ended_) is_closing_ = true;
  return false;
}

/// False if nothing depends on the slots of the next command before it has begun.
bool RedisSession::needs_slots() const noexcept {
  return !replies_.empty() || uses_batches_ || waits_in_order_ || client_.queued || client_.view == View::cluster;
}

/// For a node with a Sentinel port. Returns false if the command must wait, or if the connection ends. The client gets
/// no error then, because only a closed connection makes all libraries ask another Sentinel.
bool RedisSession::passes_sentinel(const Command& command) {
  SentinelPort& sentinel = *service_.sentinel_port;
  if (client_.view != View::sentinel) {
    if (client_.view == View::cluster || command.answer != nullptr || !sentinel.has_left()) return true;
    host_.log_refusal("closed, because this node has left its cluster, and Sentinel clients must go to a member");
    is_closing_ = true;
    return false;
  }
  check_use_on_sentinel_port(command);
  if (subscriber_.is_subscribed() && command.is_for_subscribers) return true;
  const SentinelPort::Admission admission = sentinel.admit([weak = host_.weak_from_this()] {
    if (const auto host = weak.lock()) host->resume_later();
  });
  if (admission == SentinelPort::Admission::close) is_closing_ = true;
  return admission == SentinelPort::Admission::serve;
}

/// Returns false if the command must wait: for an earlier command, for a probe, or for the election of a master.
bool RedisSession::begin(Arguments arguments) {
  const Command* command = nullptr;
  access::Account& account = login_.account();
  observed_.use(account);
  try {
    command = &find_command(arguments);
    if (service_.sentinel_port != nullptr && !passes_sentinel(*command)) return false;
    check_access({*command, arguments, client_, service_, host_, account, subscriber_});
  } catch (const UnknownCommand& error) {
    if (account.is_authenticated()) service_.unsupported.note_command(error.name());
    refuse_command(arguments, error.what(), command);
    return true;
  } catch (const CommandError& error) {
    refuse_command(arguments, error.what(), command);
    return true;
  }
  const CommandCall call{*command, arguments, client_, service_, host_, account, subscriber_};
  // The key of a command that is answered at once is not hashed here.
  const bool has_one_key = command->keys.is_one_key();
  const bool defers_slot = has_one_key && command->slots == nullptr && !needs_slots();
  const SlotUse slots = defers_slot ? SlotUse() : command->slots != nullptr ? command->slots(call) : slots_of(call);
  if (client_.queued && !command->is_never_queued) {
    queue(*command, arguments, slots);
    return true;
  }
  if (command->block != nullptr && !replies_.empty()) {
    send_batch();
    if (!replies_.empty()) return false;
  }
  const Access access = !client_.queued ? command->access : client_.queued->writes ? Access::writes : Access::reads;
  std::optional<Translation> batched;
  if (!defers_slot && !take_turn(call, slots, access, batched)) return false;
  const BegunCommand begun{.operation = operation_of(command),
                           .slots = slots,
                           .only_reads = access == Access::reads,
                           .keys = client_.queued ? client_.queued->keys
                                   : has_one_key  ? 1
                                                  : key_arguments(*command, arguments).size(),
                           .bytes = client_.queued ? client_.queued->bytes : memory_of_command(arguments),
                           .is_grouped = batched && !command_batch_.empty() &&
                                         std::ranges::all_of(batched->steps, pipeline::has_small_result)};
  if (command->answer == nullptr) last_operation_ = begun.operation;
  std::optional<Replier> replier;
  try {
    if (subscriber_.is_subscribed()) check_use_by_subscriber(*command, client_.version);
    if (command->access == Access::reads && !command->is_never_queued && !memory_.may_begin_read())
      throw CommandError(error_text(dht::Errc::overloaded));
    if (group_policy_.has_timeout() && access == Access::reads && !batched && !command->is_never_queued)
      check_primary(call);
    if (client_.view == View::cluster && !redirector_.admit(call, slots, reader_.is_at_last_command())) return false;
    observed_.count_request(command->name);
    replier.emplace(replies_, replies_.add(begun), client_.version);
    if (batched) {
      command_batch_.add(call, slots, *std::move(batched), *std::move(replier));
      end_of_batch_ = replies_.next_number();
    } else {
      observed_.is_write_ordered = false;
      run_command(call, slots, *replier);
    }
    if (!replies_.empty()) {
      const SlotUse used = defers_slot ? slots_of(call) : slots;
      if (defers_slot) replies_.set_slots(used);
      if (!batched && (access != Access::none || command->call_broker != nullptr)) note_in_flight(call, begun, used);
    }
    if (!replies_.empty() || observed_.is_worth_timing()) watch_time(*command, arguments);
  } catch (const CommandError& error) {
    if (client_.queued && command->name == "exec") client_.end_transaction();
    const std::string reply = error_reply(error.what());
    replier ? replier->send_raw(reply) : reply_with(reply, command);
  }
  return true;
}

void RedisSession::watch_time(const Command& command, Arguments arguments) {
  using dht::base::DelayCause;
  const Arguments keys = key_arguments(command, arguments);
  const std::string_view key = !keys.empty()            ? keys.front()
                               : command.name == "exec" ? transaction_key_
                                                        : std::string_view();
  replies_.watch_time(client_.database, key,
                      command.walk != nullptr  ? DelayCause::work
                      : command.is_of_pubsub() ? DelayCause::forwarding
                                               : DelayCause::queue);
}

/// Here and below, `command` is null for input that is no valid command.
std::size_t RedisSession::operation_of(const Command* command) const noexcept {
  return command == nullptr ? commands_.size() : static_cast<std::size_t>(command - commands_.data());
}

void RedisSession::refuse_command(Arguments arguments, std::string_view error, const Command* command) {
  // A web page can make a browser send an HTTP request to this port. The lines of its body must not run as commands.
  if (is_word(arguments[0], "post") || is_word(arguments[0], "host:")) {
    host_.log_refusal("an HTTP request came to a port for Redis clients");
    is_closing_ = true;
    return;
  }
  if (is_word(arguments[0], "exec")) {
    client_.end_transaction();
    return reply_with(
        error_reply("EXECABORT Transaction discarded because of: " + std::string(error.substr(error.find(' ') + 1))),
        command);
  }
  if (client_.queued) client_.queued = QueuedCommands{.has_error = true};
  if (is_word(arguments[0], "watch") && error.starts_with("NOPERM")) client_.watch_error = error;
  reply_with(error_reply(error), command);
}

void RedisSession::queue(const Command& command, Arguments arguments, SlotUse slots) {
  QueuedCommands& queued = *client_.queued;
  if (!queued.has_error) {
    const std::size_t bytes = memory_of_command(arguments);
    queued.bytes += bytes;
    if (command.translate == nullptr) queued.without_keys += 1 + bytes / 1024;
    if (command.access == Access::writes) queued.writes = true;
    if (command.call_broker != nullptr) queued.writes = queued.calls_broker = true;
    if (command.is_lua_script(service_)) queued.has_lua_script = true;
    if (queued.bytes > service_.limits.max_batch_bytes) {
      return refuse_command(arguments,
                            "ERR the transaction is too large (option --max-batch-bytes), so EXEC will change nothing. "
                            "Send fewer commands after MULTI.",
                            &command);
    }
    if (queued.bytes > listener::kSmallRequestBytes && !memory_.try_hold(held_bytes()))
      return refuse_command(arguments, error_text(dht::Errc::overloaded), &command);
    if (queued.without_keys > kMostQueuedWithoutKeys) {
      return refuse_command(
          arguments,
          "ERR a transaction has at most 1024 commands, and 1 MiB, without keys, so EXEC will change nothing. "
          "Send them outside of MULTI.",
          &command);
    }
    const Arguments keys = key_arguments(command, arguments);
    if (queued.keys == 0) transaction_key_ = keys.empty() ? "" : keys.front().substr(0, access::kShownKeyBytes + 1);
    queued.keys += keys.size();
    queued.items.push_back({&command, OwnedArguments(arguments)});
    queued.slots.add(slots);
  }
  reply_with("+QUEUED\r\n", &command);
}

void RedisSession::reply_with(std::string_view reply, const Command* command) {
  observed_.count_request(protocol_.meter().label_of(operation_of(command)).name);
  replies_.complete(replies_.add({operation_of(command)}), [reply](std::string& bytes) { bytes.append(reply); });
}

/// Answers with an error, and ends the connection.
void RedisSession::close_with_error(std::string_view error) {
  if (!std::exchange(is_closing_, true)) reply_with(error_reply(error), nullptr);
}

void RedisSession::output_written(std::size_t bytes) {
  const bool was_held_back = waits_for_room_ || replies_.is_output_full();
  replies_.drop_sent(bytes);
  if (was_held_back || subscriber_.has_messages()) host_.resume_later();
}

/// Some clients send their writes and disconnect without reading the replies.
bool RedisSession::goes_on_without_client() const noexcept {
  return reader_.has_command() && client_.blocked == nullptr && !replies_.is_output_full() &&
         reader_.waiting_bytes() <= kMostOrphanedBytes;
}

listener::SessionEnd RedisSession::end() const noexcept {
  if (replies_.is_broken()) return listener::SessionEnd::close;
  return is_closing_ && replies_.empty() ? listener::SessionEnd::linger : listener::SessionEnd::none;
}

listener::Phase RedisSession::phase() const noexcept {
  if (!output().empty()) return listener::Phase::writing;
  if (!replies_.empty() || reader_.has_command()) return listener::Phase::answering;
  if (reader_.waiting_bytes() != 0) return listener::Phase::body;
  // An idle connection may be closed to make room, and a subscriber would then miss messages.
  return subscriber_.is_subscribed() ? listener::Phase::answering : listener::Phase::idle;
}

std::uint64_t RedisSession::progress() const noexcept {
  return begun_commands_ + replies_.total_sent() + reader_.waiting_bytes() / kProgressBytes;
}

}  // namespace dhtd::redis
