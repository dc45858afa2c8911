// SlotTransaction: carries out the steps that some commands have in one hash slot, at one moment. Pure logic: the owner
// sends `steps()` to the table, and passes the answer to `take`, until the transaction has ended.
//
// Usually the commands' steps are sent as they are. In two cases the entries are read first: a command must compute
// (`Translation::decide`, or a Lua script), or an addition has failed, which in Redis does not stop the other commands.
// The commands then run on copies of the entries. The resulting steps are sent with the condition that the entries are
// unchanged.
//
// Thread rule: use an object from one thread at a time.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <system_error>
#include <vector>

#include "redis/scripts/script_run.h"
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
  enum class Progress {
    send_again,
    deciding,
    needs_interpreter,
    done,
    watched_key_changed,
    too_large,
    script_stopped,
    failed
  };

  /// `watched` and the added commands must outlive this object, and must not move.
  SlotTransaction(const WatchedVersions& watched, std::size_t max_value_bytes) noexcept;
  ~SlotTransaction();
  /// Adds step number `step` of the command's translation. Add the commands in their order.
  void add(TranslatedCommand& command, std::size_t step);
  std::size_t size() const noexcept { return added_.size() + watched_.size(); }
  /// The limit for which the table would certainly refuse the first send (see `limit_text`), or an empty text.
  std::string_view exceeded_limit() const;

  /// The steps to send next.
  std::span<const Step> steps();
  /// After `done` the commands have their results. After `failed`, `error` is the outcome of the transaction.
  Progress take(std::error_code error, dht::TransactionResult result);
  /// Call this after `deciding`. It runs one command on the copies of the entries.
  Progress decide_next();
  // Call these after `needs_interpreter`.
  ScriptPace script_pace() const;
  Progress run_script(Interpreter& interpreter, RedisService& service, dht::Duration time_left);
  /// The script's reply after `script_stopped`. Nothing was written, because the other commands may rely on the script.
  const std::string& stop_reply() const;
  /// The size of the replies of its scripts.
  std::size_t script_reply_bytes() const noexcept { return script_reply_bytes_; }
  /// True after `done` if one of the steps was not a read. A skipped step counts, too.
  bool has_written() const noexcept { return has_written_; }

 private:
  struct CommandStep {
    TranslatedCommand* command = nullptr;
    std::size_t index = 0;
  };

  struct Decision;

  std::set<std::string_view> keys() const;
  ScriptRun& present_script() const;
  void prepare_reads();
  Progress begin_decision(std::vector<dht::StepResult> read);
  /// Moves on to the command after the present one, whose `decided` is set if it needs that.
  Progress choose_steps();
  void prepare_writes(std::span<const Step> guards, std::vector<CommandStep> steps);

  const WatchedVersions& watched_;
  const std::size_t max_value_bytes_;
  std::vector<CommandStep> added_;
  bool is_reading_ = false;
  bool has_written_ = false;
  std::size_t script_reply_bytes_ = 0;
  std::vector<Step> steps_;  ///< the reads; or version checks of watched and read keys, then the steps of `sent_`
  std::vector<CommandStep> sent_;
  std::unique_ptr<Decision> decision_;
};

}  // namespace dhtd::redis
