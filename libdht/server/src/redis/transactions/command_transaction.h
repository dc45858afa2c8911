// CommandTransaction: carries out the steps of some commands, or those that they have in one hash slot, at one moment.
// Pure logic: the owner sends `steps()` to the table, and passes the answer to `take`, until the transaction has ended.
//
// Usually the commands' steps are sent as they are. In two cases entries are read first: a command must compute
// (`Translation::decide`, or a Lua script), or an addition has failed, which in Redis does not stop the other commands.
// The commands then run in an OptimisticTransaction, as its only work. It reads only the keys of such commands,
// so that changes of the other keys cause no conflict.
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

/// The keys of WATCH, each with its version at that time. An absent key has zero, or an absence mark.
using WatchedVersions = std::map<std::string, dht::Version, std::less<>>;

/// A command with the results of its steps.
struct TranslatedCommand {
  Translation translation{};
  std::optional<Translation> decided{};  ///< replaces `translation` after the entries were read
  std::vector<dht::StepResult> results{};
  std::shared_ptr<ScriptRun> script{};  ///< if set, `translation` only reads its KEYS

  Translation& effective() noexcept { return decided ? *decided : translation; }
  bool computes() const noexcept { return translation.decide || script; }
};

class CommandTransaction {
 public:
  enum class Progress { send, deciding, needs_interpreter, done, watched_key_changed, stopped, failed };

  /// `watched` and the added commands must outlive this object, and must not move.
  CommandTransaction(const WatchedVersions& watched, RedisService& service) noexcept;
  ~CommandTransaction();
  /// For the only transaction of a job: a write that Redis would take, but this server does not, fails all commands.
  void refuse_as_whole() noexcept { refuses_as_whole_ = true; }
  /// Adds step number `step` of the command's translation. Add the commands in their order. A script without KEYS
  /// counts as step 0.
  void add(TranslatedCommand& command, std::size_t step);
  std::size_t size() const noexcept { return added_.size() + watched_.size(); }
  /// The limit of one slot that the steps certainly exceed (see `limit_text`), or an empty text.
  std::string_view exceeded_limit() const;
  /// False if the steps certainly exceed the limits of a transaction over several partitions.
  bool fits_partitions(dht::Function<dht::PartitionId(std::string_view)> partition_of) const;
  /// True if all its steps were sent as they are, and none may write.
  bool has_only_read() const noexcept { return !computation_ && dht::base::only_reads(steps_); }

  Progress begin(dht::Instant deadline);
  // Call these after `send`.
  std::span<const Step> steps() const noexcept;
  dht::TransactionOptions options() const;
  /// After `done` the commands have their results.
  Progress take(std::error_code error, dht::TransactionResult result);
  /// Call this after `deciding`. It runs one command on the copies of the entries.
  Progress decide_next();
  // Call these after `needs_interpreter`.
  ScriptRun& present_script() const;
  /// Runs the present script, and the commands after it while the task has time.
  Progress run_scripts(Interpreter& interpreter);
  /// The outcome after `failed`.
  std::error_code error() const noexcept { return work_.error; }
  /// The reply after `stopped`: a script was stopped, or a write was refused. Nothing was written, because the other
  /// commands may rely on it.
  const std::string& stop_reply() const noexcept { return stop_reply_; }
  /// Call this at the end, and release the claim.
  Claim take_open_claim() noexcept;
  /// The size of its results, and of the replies of its scripts.
  std::size_t returned_bytes() const noexcept { return returned_bytes_; }
  /// True after `done` if one of the steps was not a read. A skipped step counts, too.
  bool has_written() const noexcept { return has_written_; }

 private:
  struct CommandStep {
    TranslatedCommand* command = nullptr;  ///< null for a write of scripts
    std::size_t index = 0;

    /// Null for a script without KEYS.
    const Step* get() const noexcept {
      return command->translation.steps.empty() ? nullptr : &command->translation.steps[index];
    }
  };

  struct Computation;

  std::vector<Step> watch_checks() const;
  void add_step(const Step& step);
  bool needs_copy(const TranslatedCommand& command, const Step& step) const noexcept;
  bool note_failed_addition(const dht::TransactionResult& result);
  Progress begin_attempt();
  void decide(TranslatedCommand& command, std::span<const Step> steps);
  Progress follow(OptimisticTransaction::Next next, dht::TransactionResult result = {});
  Progress run_script(Interpreter& interpreter);
  void choose_script_writes();
  Progress finish(dht::TransactionResult& result, std::span<const CommandStep> sent);
  Progress fail(std::error_code error) noexcept;
  Progress stop(std::string reply) noexcept;

  const WatchedVersions& watched_;
  RedisService& service_;
  const TransactionLimits limits_{.are_total = true};
  std::vector<CommandStep> added_;
  ClientWork work_;
  bool refuses_as_whole_ = false;
  std::string stop_reply_;
  Claim open_claim_;  ///< of a Computation that has ended
  bool must_read_ = false;
  std::string failed_counter_;  ///< the key of the first addition that has failed
  bool reads_all_counters_ = false;
  bool has_written_ = false;
  std::size_t returned_bytes_ = 0;
  std::vector<Step> steps_;  ///< of the commands; without a Computation they follow the checks of the watched keys
  std::unique_ptr<Computation> computation_;
};

}  // namespace dhtd::redis
