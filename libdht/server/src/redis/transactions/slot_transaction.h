// SlotTransaction: carries out the steps that some commands have in one hash slot, at one moment. Pure logic: the owner
// sends `steps()` to the table, and passes the answer to `take`, until the transaction has ended.
//
// Usually the commands' steps are sent as they are. In two cases the entries are read first: a command must compute
// (`Translation::decide`, or a Lua script), or an addition has failed, which in Redis does not stop the other commands.
// The commands then run in an OptimisticTransaction, as its only participant.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "redis/scripts/script_run.h"
#include "redis/transactions/optimistic_transaction.h"
#include "redis/transactions/translation.h"

namespace dhtd::redis {

/// The keys of WATCH, each with its version at that time. Zero means that the key was absent.
using WatchedVersions = std::map<std::string, dht::Version, std::less<>>;

/// A command with the results of its steps.
struct TranslatedCommand {
  Translation translation{};
  std::optional<Translation> decided{};  ///< replaces `translation` after the entries were read
  std::vector<dht::StepResult> results{};
  std::shared_ptr<ScriptRun> script{};  ///< if set, `translation` only reads its KEYS

  Translation& effective() noexcept { return decided ? *decided : translation; }
};

class SlotTransaction {
 public:
  enum class Progress { send, deciding, needs_interpreter, done, watched_key_changed, script_stopped, failed };

  /// `watched` and the added commands must outlive this object, and must not move.
  SlotTransaction(const WatchedVersions& watched, RedisService& service) noexcept;
  ~SlotTransaction();
  /// Adds step number `step` of the command's translation. Add the commands in their order.
  void add(TranslatedCommand& command, std::size_t step);
  std::size_t size() const noexcept { return added_.size() + watched_.size(); }
  /// The limit for which the table would certainly refuse the first send (see `limit_text`), or an empty text.
  std::string_view exceeded_limit() const;

  Progress begin(dht::Instant deadline);
  // Call these after `send`.
  std::span<const Step> steps() const noexcept;
  std::chrono::milliseconds timeout() const;
  /// After `done` the commands have their results.
  Progress take(std::error_code error, dht::TransactionResult result);
  /// Call this after `deciding`. It runs one command on the copies of the entries.
  Progress decide_next();
  // Call these after `needs_interpreter`.
  ScriptRun& present_script() const;
  /// Runs the present script, and the commands after it while the task has time.
  Progress run_scripts(Interpreter& interpreter);
  /// The outcome after `failed`.
  std::error_code error() const noexcept { return participant_.error; }
  /// The reply after `script_stopped`. Nothing was written, because the other commands may rely on the script.
  std::string stop_reply() const;
  /// The size of its results, and of the replies of its scripts.
  std::size_t returned_bytes() const noexcept { return returned_bytes_; }
  /// True after `done` if one of the steps was not a read. A skipped step counts, too.
  bool has_written() const noexcept { return has_written_; }

 private:
  struct CommandStep {
    TranslatedCommand* command = nullptr;  ///< null for a write of scripts
    std::size_t index = 0;
  };

  struct Decision;

  std::vector<Step> watch_checks() const;
  Progress begin_attempt();
  Progress follow(OptimisticTransaction::Next next, dht::TransactionResult result = {});
  Progress run_script(Interpreter& interpreter);
  void choose_script_writes();
  Progress finish(dht::TransactionResult& result, std::span<const CommandStep> sent);
  Progress fail(std::error_code error) noexcept;

  const WatchedVersions& watched_;
  RedisService& service_;
  std::vector<CommandStep> added_;
  Participant participant_;
  bool must_read_ = false;
  bool has_written_ = false;
  std::size_t returned_bytes_ = 0;
  std::vector<Step> steps_;  ///< of the commands; without a Decision they follow the checks of the watched keys
  std::unique_ptr<Decision> decision_;
};

}  // namespace dhtd::redis
