#include "redis/redis_session.h"

#include <optional>
#include <string>
#include <utility>

#include "redis/command_table.h"

namespace dhtd::redis {
namespace {

/// The most commands whose keys are announced together.
constexpr std::size_t kCommandsTogether = 32;
/// After this many commands the other connections of the worker get their turn.
constexpr std::uint64_t kCommandsInARow = 512;
/// An incomplete command makes progress each time this many more bytes have arrived.
constexpr std::size_t kProgressBytes = 1024;
/// About the memory that EXEC needs for each queued word, beside the word's own bytes.
constexpr std::size_t kQueuedWordOverhead = 128;
/// EXEC answers all commands without keys in one step, and INFO or COMMAND take long.
constexpr std::size_t kMostQueuedWithoutKeys = 1024;
/// The most input that is still carried out after its client has gone.
constexpr std::size_t kMostOrphanedBytes = 1024 * 1024;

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
  if (keys_.size() > 1) service_.table.expect(keys_);
  keys_.clear();
}

RedisSession::RedisSession(RedisProtocol& protocol, RedisService& service, View view, listener::SessionHost& host)
    : protocol_(protocol),
      service_(service),
      host_(host),
      reader_(service.limits.max_batch_bytes),
      replies_(host, service.limits),
      client_{.view = view, .id = ++service.connections} {}

std::size_t RedisSession::take(std::string_view bytes) {
  if (!host_.admit_client()) close_with_error("ERR max number of clients reached");
  if (is_closing_) return bytes.size();
  reader_.append(bytes);
  if (!reader_.has_command()) {
    reader_.parse(kCommandsTogether);
    protocol_.add_to_batch(*this, reader_);
  }
  return bytes.size();
}

bool RedisSession::wants_input() const noexcept {
  if (is_closing_ || has_input_ended_) return false;
  if (!reader_.has_command()) return true;
  return replies_.is_output_full() && reader_.waiting_bytes() < service_.limits.max_batch_bytes;
}

void RedisSession::resume() {
  std::uint64_t begun = 0;
  while (!is_closing_ && read_commands() && replies_.has_room()) {
    if (begun == kCommandsInARow) {
      host_.resume_later();
      break;
    }
    if (!begin(reader_.front())) break;
    reader_.pop();
    ++begun;
    if (client_.has_quit) is_closing_ = true;
  }
  replies_.continue_long_reply();
  if (begun == 0) return;
  begun_commands_ += begun;
  service_.commands.fetch_add(begun, std::memory_order_relaxed);
}

/// Returns true if a complete command waits.
bool RedisSession::read_commands() {
  if (reader_.has_command()) return true;
  reader_.parse(kCommandsTogether);
  if (reader_.has_command()) {
    protocol_.announce_keys(reader_);
    return true;
  }
  if (!reader_.failure().empty()) {
    host_.log_refusal(reader_.failure().substr(0, reader_.failure().find(", got")));  // no client's byte in the log
    close_with_error("ERR Protocol error: " + reader_.failure());
  }
  if (has_input_ended_) is_closing_ = true;
  return false;
}

/// Returns false if the command must wait: for an earlier command, or for a probe.
bool RedisSession::begin(Arguments arguments) {
  const Command* command = nullptr;
  try {
    command = &find_command(arguments);
  } catch (const CommandError& error) {
    refuse_command(arguments, error.what());
    return true;
  }
  const CommandCall call{*command, arguments, client_, service_, host_};
  const SlotUse slots = command->slots != nullptr ? command->slots(call) : slots_of(*command, arguments);
  if (client_.queued && !command->is_never_queued) {
    queue(*command, arguments, slots);
    return true;
  }
  if (replies_.has_conflict(slots)) return false;
  const std::size_t keys = client_.queued ? client_.queued->keys : key_arguments(*command, arguments).size();
  std::optional<Replier> replier;
  try {
    if (client_.view == View::cluster && !redirector_.admit(call, slots, reader_.is_at_last_command())) return false;
    run_command(call, slots, replier.emplace(replies_, replies_.add(slots, keys), client_.version));
  } catch (const CommandError& error) {
    if (client_.queued && command->name == "exec") client_.end_transaction();
    const std::string reply = error_reply(error.what());
    replier ? replier->send_raw(reply) : reply_with(reply);
  }
  return true;
}

void RedisSession::refuse_command(Arguments arguments, std::string_view error) {
  // A web page can make a browser send an HTTP request to this port. The lines of its body must not run as commands.
  if (is_word(arguments[0], "post") || is_word(arguments[0], "host:")) {
    host_.log_refusal("an HTTP request came to a port for Redis clients");
    is_closing_ = true;
    return;
  }
  if (is_word(arguments[0], "exec")) {
    client_.end_transaction();
    return reply_with(
        error_reply("EXECABORT Transaction discarded because of: " + std::string(error.substr(error.find(' ') + 1))));
  }
  if (client_.queued) client_.queued = QueuedCommands{.has_error = true};
  reply_with(error_reply(error));
}

void RedisSession::queue(const Command& command, Arguments arguments, SlotUse slots) {
  QueuedCommands& queued = *client_.queued;
  if (!queued.has_error) {
    for (const std::string_view word : arguments)
      queued.bytes += word.size() + kQueuedWordOverhead;
    if (queued.bytes > service_.limits.max_batch_bytes) {
      return refuse_command(arguments,
                            "ERR the transaction is too large (option --max-batch-bytes), so EXEC will change nothing. "
                            "Send fewer commands after MULTI.");
    }
    if (command.translate == nullptr && ++queued.without_keys > kMostQueuedWithoutKeys) {
      return refuse_command(arguments,
                            "ERR a transaction has at most 1024 commands without keys, so EXEC will change nothing. "
                            "Send them outside of MULTI.");
    }
    queued.keys += key_arguments(command, arguments).size();
    queued.items.push_back({&command, OwnedArguments(arguments)});
    queued.slots.add(slots);
  }
  reply_with("+QUEUED\r\n");
}

void RedisSession::reply_with(std::string_view reply) {
  replies_.complete(replies_.add({}, 0), [reply](std::string& bytes) { bytes.append(reply); });
}

/// Answers with an error, and ends the connection.
void RedisSession::close_with_error(std::string_view error) {
  if (!std::exchange(is_closing_, true)) reply_with(error_reply(error));
}

void RedisSession::output_written(std::size_t bytes) {
  const bool had_room = replies_.has_room();
  replies_.output().drop_sent(bytes);
  if (!had_room) host_.resume_later();
}

/// Some clients send their writes and disconnect without reading the replies.
bool RedisSession::goes_on_without_client() const noexcept {
  return reader_.has_command() && !replies_.is_output_full() && reader_.waiting_bytes() <= kMostOrphanedBytes;
}

listener::SessionEnd RedisSession::end() const noexcept {
  if (replies_.is_broken()) return listener::SessionEnd::close;
  return is_closing_ && replies_.empty() ? listener::SessionEnd::linger : listener::SessionEnd::none;
}

listener::Phase RedisSession::phase() const noexcept {
  if (!output().empty()) return listener::Phase::writing;
  if (!replies_.empty() || reader_.has_command()) return listener::Phase::answering;
  return reader_.waiting_bytes() == 0 ? listener::Phase::idle : listener::Phase::body;
}

std::uint64_t RedisSession::progress() const noexcept {
  return begun_commands_ + replies_.output().total_sent() + reader_.waiting_bytes() / kProgressBytes;
}

}  // namespace dhtd::redis
