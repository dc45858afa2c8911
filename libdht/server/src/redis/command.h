// Command: one row of the command table: a name, the positions of the keys, and the functions that carry it out.
// CommandCall: one use of a command by a client. KeyCall: the part of it that a translation gets.
//
// Thread rule: a Command is immutable. Its functions are called on the connection's thread. Scripts call
// `translate` on their own threads.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "redis/protocol/arguments.h"
#include "redis/reply_queue.h"
#include "redis/scripts/script_run.h"
#include "redis/service.h"
#include "redis/slot_use.h"
#include "redis/subscriber.h"
#include "redis/transactions/execution.h"
#include "redis/transactions/key_job.h"
#include "redis/transactions/translation.h"

namespace dhtd::redis {

class BlockedClient;
class BlockingCommand;
struct CommandCall;
struct KeyCall;
class TableWalk;

/// How the cluster looks to a client. The port decides.
enum class View : std::uint8_t { one_redis, cluster, sentinel };
constexpr std::string_view mode_of(View view) noexcept {
  return view == View::cluster ? "cluster" : view == View::sentinel ? "sentinel" : "standalone";
}

/// The indexes of the keys among the arguments, as COMMAND tells them. A negative `last` counts from the end.
struct KeyPositions {
  int first = 0;
  int last = 0;
  int step = 0;
  std::size_t count_at = 0;  ///< as in EVAL: the index of the number of keys, which the keys follow
  Arguments (*find)(Arguments) noexcept = nullptr;  ///< for XREAD, whose keys follow its options

  bool are_movable() const noexcept { return count_at != 0 || find != nullptr; }
  bool is_one_key() const noexcept { return first != 0 && first == last && count_at == 0; }
  std::size_t stride() const noexcept { return step > 1 ? static_cast<std::size_t>(step) : 1; }
  /// The index of the key after the one at `index`, among the `key_arguments`.
  std::size_t next(std::size_t index) const noexcept {
    const bool skips_count = index == 0 && first != 0 && count_at != 0;
    return index + (skips_count ? 2 : stride());
  }
};
inline constexpr KeyPositions kOneKey{1, 1, 1};
inline constexpr KeyPositions kOnlyKeys{1, -1, 1};

/// What a command does with entries.
enum class Access : std::uint8_t { none, reads, writes };

/// Gets the bytes of a reply, on any thread.
using ReplyHandler = dht::Function<void(std::string)>;

struct Command {
  std::string_view name;  ///< in lower case; a subcommand is named like "client|setname"
  int arity = 0;          ///< the number of words, including the name; -N means at least N
  Access access = Access::none;
  KeyPositions keys{};

  // A command has at most one of the next four functions. The first three may throw CommandError.
  Translation (*translate)(const KeyCall&) = nullptr;                ///< for a command on keys
  void (*answer)(const CommandCall&, ReplyWriter&) = nullptr;        ///< for a command that needs no entry
  std::shared_ptr<TableWalk> (*walk)(const CommandCall&) = nullptr;  ///< for a command on the whole table
  /// For a command of pub/sub. In a transaction it runs last, so that a subscriber finds all its changes.
  void (*call_broker)(const CommandCall&, ReplyHandler) = nullptr;
  /// For EVAL. Returns nullopt if `translate` must do the work. May throw CommandError.
  std::optional<ScriptRequest> (*script)(const CommandCall&) = nullptr;
  /// Optional, and tried first: a fast path, or a command that needs the Replier itself. Returns false, and leaves the
  /// Replier untouched, if one of the functions above must do the work. Never called for a queued command.
  bool (*run)(const CommandCall&, Replier&) = nullptr;
  /// Optional, and tried before `run`. Returns null if this call does not block. In MULTI and in scripts nothing
  /// blocks.
  std::unique_ptr<BlockingCommand> (*block)(const KeyCall&) = nullptr;
  SlotUse (*slots)(const CommandCall&) = nullptr;  ///< only if the slots do not follow from `keys`
  bool is_never_queued = false;                    ///< true if the command runs at once between MULTI and EXEC, too
  bool is_for_subscribers = false;  ///< true if a connection with subscriptions may send it in RESP2, too
  bool lists_slot_owners = false;   ///< true if the reply tells which node has which slots: see Redirector
  bool has_effect = false;          ///< true if `answer` changes the connection or the server, so EXEC runs it last
  access::Role least_role = access::Role::read;  ///< see `role`

  /// The role that a client needs for this command.
  access::Role role() const noexcept { return access == Access::writes ? access::Role::write : least_role; }
  /// Without Lua, the known scripts are translated like other commands.
  bool is_lua_script(const RedisService& service) const noexcept { return script != nullptr && service.lua != nullptr; }
  bool is_flush() const noexcept { return walk != nullptr && access == Access::writes; }
  bool is_of_pubsub() const noexcept { return call_broker != nullptr || (is_for_subscribers && run != nullptr); }
  bool is_subcommand() const noexcept { return name.find('|') != std::string_view::npos; }
  /// Empty unless this is a subcommand.
  std::string_view parent_name() const noexcept { return name.substr(0, is_subcommand() ? name.find('|') : 0); }
};

/// The commands between MULTI and EXEC.
struct QueuedCommands {
  struct Item {
    const Command* command = nullptr;
    OwnedArguments arguments;
  };
  std::vector<Item> items{};
  SlotUse slots{};
  std::size_t bytes = 0;
  std::size_t keys = 0;
  std::size_t without_keys = 0;  ///< the number of commands that have no keys, plus their size in KiB
  bool writes = false;
  bool calls_broker = false;  ///< see `Command::call_broker`
  bool has_lua_script = false;
  bool has_error = false;  ///< a command was refused, so EXEC must fail
};

/// What a connection remembers between its commands.
struct ClientState {
  View view = View::one_redis;
  std::uint16_t port = 0;
  std::uint64_t id = 0;
  std::uint64_t commands = 0;  ///< gives each command another random seed
  RespVersion version = RespVersion::two;
  access::Database database{};
  /// True after a SELECT that has failed. Some clients ignore the error, and would write into the former database.
  bool has_select_failed = false;
  bool has_quit = false;
  BlockedClient* blocked = nullptr;  ///< no later command begins while this is set
  std::optional<QueuedCommands> queued{};
  WatchedVersions watched{};
  std::size_t watched_bytes = 0;
  /// Set if a WATCH has failed. EXEC then fails with this text, because a client may ignore the reply to WATCH.
  std::string watch_error{};

  void watch(std::string_view key, dht::Version key_version) {
    if (watched.emplace(key, key_version).second) watched_bytes += key.size();
  }
  void end_transaction() noexcept {
    watched_bytes = 0;
    queued.reset();
    watched.clear();
    watch_error.clear();
  }
};

struct KeyCall {
  const Command& command;
  Arguments arguments;  ///< their number fits `command.arity`
  RedisService& service;
  access::Database database{};
  bool is_on_cluster_port = false;
  std::uint64_t seed = 0;  ///< for random choices; differs between calls at the same time

  std::string_view operator[](std::size_t index) const noexcept { return arguments[index]; }
  std::size_t size() const noexcept { return arguments.size(); }
  std::string_view key() const noexcept { return arguments[1]; }
};

/// A later SELECT does not change its database.
struct CommandCall : KeyCall {
  CommandCall(const Command& called, Arguments words, ClientState& its_client, RedisService& its_service,
              listener::SessionHost& its_host, access::Account& its_account, Subscriber& its_subscriber) noexcept
      : KeyCall{called,
                words,
                its_service,
                its_client.database,
                its_client.view == View::cluster,
                (its_client.id << 32U) + its_client.commands},
        client(its_client),
        host(its_host),
        account(its_account),
        subscriber(its_subscriber) {}

  ClientState& client;
  listener::SessionHost& host;
  access::Account& account;
  Subscriber& subscriber;

  dht::Table& table() const { return account.table(database); }
  std::string client_name() const { return account.client_name(host.login().origin().address); }
  /// A call of the same connection.
  CommandCall with(const Command& other, Arguments words) const {
    return {other, words, client, service, host, account, subscriber};
  }
  JobContext context() const { return {service, host, table(), database}; }
};

/// Returns the arguments from the first key to the last. `KeyPositions::next` skips those that are no keys: the
/// values of MSET, and the number after the destination of ZUNIONSTORE.
Arguments key_arguments(const Command& command, Arguments arguments) noexcept;
SlotUse slots_of(const KeyCall& call);
/// True if a custom partitioner puts the keys into several partitions. They may still be in one slot.
bool spans_custom_partitions(const KeyCall& call);
/// True if the keys are in several slots, or in several partitions of a custom partitioner.
inline bool has_scattered_keys(const KeyCall& call) {
  return slots_of(call).is_several() || spans_custom_partitions(call);
}
SlotRules slot_rules(const KeyCall& call) noexcept;
KeyWork work_of(const KeyCall& call, KeyWork::Kind kind);
/// True if indivisible work on the keys of this call gets CROSSSLOT.
bool refuses_slots(const KeyCall& call);
/// Throws CommandError if the argument is not the number of a database.
access::Database to_database(std::string_view argument);

/// Throws CommandError, and logs this, if the client lacks the role or may not use one of the keys. The account's table
/// checks each operation again. But only this check can refuse a command on several slots as a whole.
void check_access(const CommandCall& call);
/// Throws CommandError if the last SELECT has failed, or if a key is too long for the database's prefix. Before a
/// write it also sets the DatabaseMarker.
void enter_database(const CommandCall& call);
/// Throws CommandError, with the limit that was hit, if the table would refuse this key or string, or if the
/// string would be read as a hash or set.
void check_entry(const listener::ConnectionLimits& limits, std::string_view key, std::string_view value = {});
/// The same for a key of a database. It also refuses a reserved key.
void check_key(const listener::ConnectionLimits& limits, access::Database database, std::string_view key);
/// Calls the command's `translate`. Throws CommandError if the command cannot have these slots, or if the table would
/// refuse a step, so that a command on several slots is refused as a whole.
Translation checked_translation(const KeyCall& call);
/// A table fails an addition to a hash or set with Errc::not_an_integer. This reads the entry, and gives `handler` that
/// error or Errc::wrong_type.
void find_addition_error(dht::Table& table, std::string_view key, dht::Function<void(std::error_code)> handler);
/// Carries out a command that is not queued, and sends its reply. After a CommandError the Replier is unused.
void run_command(const CommandCall& call, SlotUse slots, Replier& replier);
void run_walk(TableWalk& walk, Replier& replier);
/// Takes the Replier.
JobHandler reply_with_result(Replier& replier);

}  // namespace dhtd::redis
