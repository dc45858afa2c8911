// ScriptRun: one EVAL, through all its attempts. An attempt runs the script on copies of entries, and has no other
// effect. The owner reads the keys, calls `attempt`, stores the changes if the entries are unchanged, and publishes the
// messages.
//
// Because a script runs on copies, it holds no partition's lock, backup replicas run no Lua, and a stopped script
// leaves nothing behind. The script's commands use the same translations as plain commands.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/accounting/flow.h"
#include "pubsub/broker.h"
#include "redis/scripts/interpreter.h"
#include "redis/service.h"
#include "redis/transactions/optimistic_transaction.h"

namespace dhtd::redis {

class ReceiverCounts;

/// A task begins no further script after this time, so that other slots get their turn.
inline constexpr std::chrono::milliseconds kScriptTaskTime{5};

/// Why a script has ended without an effect, although it may succeed if it runs in another way.
enum class Rerun : std::uint8_t {
  none,
  in_any_slots,    ///< it has met a key of another slot, without `ScriptRequest::may_span_slots`
  as_renewal,      ///< see `ScriptRequest::yields_renewal`
  as_transaction,  ///< it has run as a renewal (renewal.h), but does more than lengthen expiries
};

struct ScriptRequest {
  ScriptPtr script{};
  OwnedArguments words{{}};  ///< KEYS, and then ARGV
  std::size_t key_count = 0;
  RespVersion version = RespVersion::two;
  access::Database database{};
  std::string prefix{};  ///< of the client's token, whose role must allow `is_read_only`
  bool is_read_only = false;
  bool may_span_slots = false;
  /// True: if the script only replaces expiries and its commit meets a conflict, it fails with Rerun::as_renewal.
  bool yields_renewal = false;
  bool reports_changes = false;
  bool only_compiles = false;
  /// The keys that the script has used beside KEYS. Steps refer to them while further ones are added.
  std::list<std::string> found_keys{};
  std::string_view token_name{};              ///< only for the question to another member
  dht::base::Tenant tenant = nullptr;         ///< the token's account on this node
  std::shared_ptr<dht::base::Flow> client{};  ///< null if the client is on another node
  dht::Duration time_used{};                  ///< by earlier runs, which have had no effect

  /// Calls `visit` with each key that must be read before an attempt.
  void for_each_key(auto visit) const {
    for (const std::string_view key : words.get().first(key_count)) {
      if (!key.empty()) visit(key);
    }
    for (const std::string& key : found_keys)
      visit(key);
  }
  /// Nullopt while no key is known.
  std::optional<std::string_view> first_key() const;
  std::optional<std::uint32_t> slot() const;
};

struct ScriptOutcome {
  struct Change {
    std::string key;
    bool is_erased = false;
  };

  std::error_code error{};  ///< of the table
  std::string reply{};      ///< if there is no such error
  bool has_written = false;
  bool is_malformed = false;
  bool was_refused = false;             ///< a command had a key or channel outside the token's prefix
  std::vector<Change> changes{};        ///< see `ScriptRequest::reports_changes`
  bool was_stopped = false;             ///< by the server, and not by an error of the script itself
  dht::Duration run_time{};             ///< of all attempts
  std::list<std::string> found_keys{};  ///< see `ScriptRequest::found_keys`
  Rerun rerun = Rerun::none;
};

class ScriptRun {
 public:
  explicit ScriptRun(ScriptRequest&& request) noexcept : request_(std::move(request)) {}

  const ScriptRequest& request() const noexcept { return request_; }
  std::optional<std::uint32_t> slot() const noexcept { return slot_; }
  ScriptPace pace() const noexcept { return pace_; }
  /// True while other members count subscribers. Meanwhile `attempt` returns nullopt, and `post` holds its task back.
  bool is_waiting() const;
  void post(ScriptExecutor& executor, ScriptExecutor::Task task) const;
  void add_keys_to(OptimisticTransaction& transaction) const {
    request_.for_each_key([&transaction](std::string_view key) { transaction.need(key); });
    if (lacks_pages_) transaction.need_pages();
  }

  /// Returns the entries that the script has used, as it has left them. They are none if it was aborted. Returns
  /// nullopt if it needs another attempt, because it has found new keys, pages or channels, or is slow. Advances `now`.
  /// What `fetch` adds to `entries` at once costs no further attempt.
  std::optional<EntryCopies> attempt(Interpreter& interpreter, RedisService& service, const EntryCopies& entries,
                                     dht::Instant deadline, dht::Instant& now, EntryCopies::Fetch* fetch = nullptr);

  // The results of the last attempt.
  ScriptOutcome& outcome() noexcept { return outcome_; }
  std::vector<dht::pubsub::Message>& messages() noexcept { return messages_; }
  bool lacks_pages() const noexcept { return lacks_pages_; }
  /// True if it has met keys or pages that were not read.
  bool lacks_entries() const noexcept { return lacks_keys_ || lacks_pages_; }
  /// True if the last attempt was a renewal that must not be repeated: see `ScriptRequest::yields_renewal`.
  bool yields_at_conflict() const noexcept { return yields_at_conflict_; }
  void move_found_keys_to_outcome() noexcept { outcome_.found_keys.swap(request_.found_keys); }

 private:
  class Attempt;

  ScriptLimits limits_of(const RedisService& service, dht::Duration time_left) const noexcept;
  void note_pace(ScriptEnd end, bool was_long) const noexcept;

  ScriptRequest request_;
  std::optional<std::uint32_t> slot_ = request_.slot();
  ScriptPace pace_ = request_.script->pace;
  unsigned restarts_ = 0;    ///< for further keys
  std::size_t guesses_ = 0;  ///< the commands of all attempts that have lacked pages
  bool lacks_keys_ = false;
  bool lacks_pages_ = false;
  bool yields_at_conflict_ = false;
  ScriptOutcome outcome_;
  std::vector<dht::pubsub::Message> messages_;
  std::shared_ptr<ReceiverCounts> receivers_;  ///< null until the script needs the result of a PUBLISH
};

/// The limit that a script with so many keys exceeds, or an empty text.
std::string exceeded_key_limit(std::size_t keys, const RedisService& service);

inline constexpr std::string_view kMessagesInDoubt =
    "OUTCOMEUNKNOWN the script has run, so do not repeat it. But its messages may have reached only some subscribers: "
    "a member did not answer in time.";

/// `handler` gets an empty text, or the error reply that must replace the script's own. `messages` must not be empty.
void publish_script_messages(RedisService& service, std::vector<dht::pubsub::Message> messages,
                             dht::Function<void(std::string)> handler);

}  // namespace dhtd::redis
