// What the node does about commands and scripts that it lacks: it gives the client advice, and tells the operator,
// because many programs hide such errors.
//
// Thread rule: may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include <dht/log.h>

#include "redis/recent_refusals.h"

namespace dhtd::activity {
class Client;
}

namespace dhtd::redis {

/// Says what a user can do without this command of Redis. Empty if there is no advice for the name. A subcommand is
/// named like "client|tracking".
std::string advice_without(std::string_view command);

/// Call this for a word that a command cannot use. Throws CommandError if Redis or Valkey has such an option.
void refuse_missing_option(std::string_view word);
/// The same for a command with a wrong number of arguments. Its last word may be an option only in a few commands.
void refuse_surplus_option(std::string_view command, std::string_view last_word);

/// The error of a script that calls a command which dhtd lacks.
std::string unknown_script_command_text(std::string_view command);

/// Counts the refusals, and logs each name once.
class UnsupportedLog {
 public:
  explicit UnsupportedLog(dht::LogSink log) : log_(std::move(log)) {}

  /// `name` comes from the client. A subcommand is named like "client|list".
  void note_command(std::string_view name);
  void note_script(std::string_view sha1);
  /// Logs only the channels that go-redis expects of a Sentinel.
  void note_subscription(std::string_view topic);
  /// Logs advice if the reply is CROSSSLOT, once for each client name. Call this on the client's thread.
  void note_error(std::string_view reply, const activity::Client& client);
  /// Logs that a deletion runs slot by slot, because it is too large for one transaction.
  void note_split_write();
  std::uint64_t commands() const noexcept { return commands_; }
  std::uint64_t scripts() const noexcept { return scripts_; }
  /// The refusals of which the status warns. Call it regularly.
  RefusedCalls collect_recent(dht::Instant now) { return recent_.collect(now); }

 private:
  void log_once(std::set<std::string>& logged, const std::string& subject, std::string_view advice);

  const dht::LogSink log_;
  std::atomic<std::uint64_t> commands_ = 0;
  std::atomic<std::uint64_t> scripts_ = 0;
  RecentRefusals recent_;

  std::mutex mutex_;  ///< guards the members below
  std::set<std::string> logged_commands_;
  std::set<std::string> logged_others_;  ///< apart, so that invented names crowd out no command of Redis
  std::set<std::string> logged_scripts_;
  std::set<std::string> logged_clients_;
};

}  // namespace dhtd::redis
