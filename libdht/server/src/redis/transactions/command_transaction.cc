#include "redis/transactions/command_transaction.h"

#include <algorithm>
#include <list>
#include <set>
#include <string_view>
#include <utility>

#include "model/key_events.h"
#include "model/transaction_cost.h"
#include "model/transaction_parts.h"
#include "model/transaction_run.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"
#include "redis/transactions/claim.h"
#include "redis/transactions/entry_copies.h"
#include "redis/transactions/full_collection.h"

namespace dhtd::redis {
namespace {

/// If the command has popped random members from its copy, the primary must erase just these.
std::optional<Translation> repeatable_pop(Translation& translation, std::vector<dht::StepResult> results) {
  if (results.size() != 1 || translation.steps.size() != 1 || translation.steps[0].action != Step::Action::edit)
    return std::nullopt;
  std::optional<std::string> erase = dht::base::repeatable_edit(translation.steps[0].value, value_of(results[0]));
  if (!erase) return std::nullopt;
  using enum dht::base::KeyEvent;
  Translation pop{.steps = translation.steps, .value = std::make_unique<const std::string>(*std::move(erase))};
  pop.steps[0].value = *pop.value;
  pop.steps[0].events = results[0].version != 0 ? dht::base::event_list<spop>() : dht::base::event_list<spop, del>();
  pop.reply = [&reply = translation.reply, results = std::move(results)](ReplyWriter& out, StepResults) {
    reply(out, results);
  };
  return pop;
}

/// Runs a command on the copies. Returns the translation that replaces the command's own, if there is one. Passes a
/// RefusedEntry on if `refuses_as_whole` is set.
std::optional<Translation> try_command(Translation& translation, std::span<const Step> steps, EntryCopies& copies,
                                       bool refuses_as_whole) try {
  std::vector<dht::StepResult> results = copies.run(steps);
  if (!translation.decide) return repeatable_pop(translation, std::move(results));
  Translation decided = translation.decide(results);
  copies.run(decided.steps);
  return decided;
} catch (const CommandError& error) {
  if (refuses_as_whole && dynamic_cast<const RefusedEntry*>(&error) != nullptr) throw;
  // A command with further steps keeps its translation. The primary then finds the same error.
  if (steps.size() != translation.steps.size()) return std::nullopt;
  return fixed_reply(error_reply(error.what()));
}

/// Each command of the EXEC gets this reply, so it names the key.
std::string refusal_of_all(const Step& full_edit, bool is_oom) {
  return error_reply(full_value_text(full_edit, is_oom) +
                     " No command of the transaction was applied, because of the key '" +
                     std::string(excerpt_of(full_edit.key)) + "'.");
}

/// Makes a put with kExpiryOfNextKey independent of the next key, which may be in another partition. Without an
/// absolute expiry the put keeps its TTL, which is exact if the same transaction has set it.
void detach_expiry(Step& put, std::optional<std::chrono::milliseconds> absolute_expiry, EntryCopies& copies) {
  put.flags &= dht::base::kIsLoad;
  if (!absolute_expiry || put.ttl.kind() != dht::Ttl::Kind::after) return;
  put.flags |= dht::base::kAbsoluteExpiry;
  put.ttl = *absolute_expiry;
  copies.set_absolute_expiry(put.key, absolute_expiry);
}

}  // namespace

struct CommandTransaction::Computation {
  OptimisticTransaction attempt;
  std::vector<CommandStep> chosen{};  ///< one for each of `steps_`
  EntryCopies script_writes{};        ///< not chosen yet, so that scripts in a row write each key once
  std::list<dht::OwnedSteps> script_steps{};
  std::set<std::string_view> written_unread{};  ///< the keys that chosen steps may change, and that have no copy
  dht::base::TransactionSize computed{};
  std::size_t next = 0;  ///< an index into `added_`
};

CommandTransaction::CommandTransaction(const WatchedVersions& watched, RedisService& service) noexcept
    : watched_(watched), service_(service) {}

CommandTransaction::~CommandTransaction() = default;

void CommandTransaction::add(TranslatedCommand& command, std::size_t step) {
  added_.push_back({&command, step});
  if (command.computes()) must_read_ = true;
}

std::string_view CommandTransaction::exceeded_limit() const {
  dht::base::TransactionSize bytes;
  std::set<std::string_view> guarded;
  for (const CommandStep& added : added_) {
    const Step* const step = added.get();
    if (step == nullptr) continue;
    bytes.add(*step);
    if (added.command->computes()) guarded.insert(step->key);
  }
  if (bytes.is_too_large()) return kTransactionBytesLimit;
  const std::size_t steps = size() + guarded.size();
  return steps > dht::kMaxTransactionSteps && steps > service_.max_partition_steps() ? kStepsLimit : "";
}

bool CommandTransaction::fits_partitions(dht::Function<dht::PartitionId(std::string_view)> partition_of) const {
  if (size() > limits_.steps()) return false;
  std::vector<Step> steps = watch_checks();
  std::set<std::string_view> guarded;
  for (const CommandStep& added : added_) {
    const Step* const step = added.get();
    if (step == nullptr) continue;
    steps.push_back(*step);
    if (added.command->computes() && guarded.insert(step->key).second) steps.push_back(read_without_value(step->key));
  }
  return steps.empty() ||
         dht::base::TransactionParts(steps, std::move(partition_of)).are_within_limits(service_.max_partition_steps());
}

std::vector<Step> CommandTransaction::watch_checks() const {
  std::vector<Step> checks;
  checks.reserve(size());
  for (const auto& [key, version] : watched_) {
    checks.push_back({.key = key, .condition = dht::Precondition::matches(version)});
    if (dht::base::is_absence_mark(version)) checks.back().flags = dht::base::kTellsDoubt;
  }
  return checks;
}

void CommandTransaction::add_step(const Step& step) {
  steps_.push_back(step);
  if (refuses_as_whole_ && step.action == Step::Action::edit && step.may_write())
    steps_.back().flags |= dht::base::kFailsIfFull;
}

CommandTransaction::Progress CommandTransaction::begin(dht::Instant deadline) {
  work_.deadline = deadline;
  if (must_read_) return begin_attempt();
  steps_ = watch_checks();
  for (const auto& [command, index] : added_)
    add_step(command->translation.steps[index]);
  return Progress::send;
}

bool CommandTransaction::needs_copy(const TranslatedCommand& command, const Step& step) const noexcept {
  if (command.computes()) return true;
  return step.action == Step::Action::add && (reads_all_counters_ || step.key == failed_counter_);
}

/// After the second failure all counters are read, so that many failures take few attempts. Returns false if they were.
bool CommandTransaction::note_failed_addition(const dht::TransactionResult& result) {
  if (reads_all_counters_) return false;
  reads_all_counters_ = !failed_counter_.empty() || !result.failed_step;
  if (result.failed_step) failed_counter_ = steps()[*result.failed_step].key;
  return true;
}

CommandTransaction::Progress CommandTransaction::begin_attempt() {
  steps_.clear();
  returned_bytes_ = 0;
  computation_ = std::make_unique<Computation>(Computation{OptimisticTransaction(service_.copy_rules(), limits_)});
  OptimisticTransaction& attempt = computation_->attempt;
  const dht::Instant now = service_.now();
  if (!attempt.join(work_, now)) return fail(error() ? error() : dht::Errc::not_applied);
  for (const CommandStep& added : added_) {
    const TranslatedCommand& command = *added.command;
    const Step* const step = added.get();
    if (step != nullptr && needs_copy(command, *step)) attempt.need(step->key);
    if (added.index != 0) continue;
    if (command.script) command.script->add_keys_to(attempt);
    if (command.translation.copies_expiry) attempt.need_absolute_expiry(step->key);
  }
  attempt.claim(claim_priority(work_, service_, service_.contended_keys.has_key_of(attempt.steps(), now)));
  return attempt.read() == OptimisticTransaction::Next::send ? Progress::send : Progress::deciding;
}

std::span<const Step> CommandTransaction::steps() const noexcept {
  return computation_ ? computation_->attempt.steps() : steps_;
}

dht::TransactionOptions CommandTransaction::options() const {
  return computation_ ? computation_->attempt.options(service_.now()) : dht::TransactionOptions{service_.deadline()};
}

Claim CommandTransaction::take_open_claim() noexcept {
  return std::move(computation_ ? computation_->attempt.open_claim() : open_claim_);
}

CommandTransaction::Progress CommandTransaction::take(std::error_code error, dht::TransactionResult result) {
  const bool has_changed = error == dht::Errc::precondition_failed;
  if (has_changed && result.failed_step.value_or(0) < watched_.size()) return Progress::watched_key_changed;
  if (error == dht::base::kValueIsFull && result.failed_step)
    return stop(refusal_of_all(steps()[*result.failed_step], service_.full_collection_is_oom));
  const bool has_addition_failed = error == dht::Errc::not_an_integer || error == dht::Errc::out_of_range;
  if (has_addition_failed && note_failed_addition(result)) return begin_attempt();
  if (computation_) {
    const OptimisticTransaction::Next next = computation_->attempt.take(error, result, service_.now());
    return follow(next, std::move(result));
  }
  if (!error) return finish(result, added_);
  return has_changed || has_addition_failed ? begin_attempt() : fail(error);
}

CommandTransaction::Progress CommandTransaction::follow(OptimisticTransaction::Next next,
                                                        dht::TransactionResult result) {
  if (next == OptimisticTransaction::Next::send) return Progress::send;
  if (next == OptimisticTransaction::Next::compute) return Progress::deciding;
  if (work_.state == ClientWork::State::open) return begin_attempt();
  return error() ? Progress::failed : finish(result, computation_->chosen);
}

CommandTransaction::Progress CommandTransaction::decide_next() {
  Computation& computation = *computation_;
  const bool is_script = computation.next < added_.size() && added_[computation.next].command->script;
  if (!is_script) choose_script_writes();
  if (!limits_.allow(computation.computed)) return fail(dht::Errc::too_large);
  // A short command can make a large copy. No commit takes more than the values that it has read, and those it touches.
  constexpr std::size_t kMostCopiedBytes = dht::kMaxTotalTransactionBytes + dht::base::kMaxTotalTouchedBytes;
  if (computation.attempt.entries().bytes() > kMostCopiedBytes) return fail(dht::Errc::too_large);
  if (is_script) return Progress::needs_interpreter;
  if (computation.next == added_.size()) return follow(computation.attempt.commit(watch_checks(), steps_));
  const std::size_t first = computation.next;
  TranslatedCommand& command = *added_[first].command;
  std::vector<Step> own_steps;
  for (; computation.next < added_.size() && added_[computation.next].command == &command; ++computation.next)
    own_steps.push_back(command.translation.steps[added_[computation.next].index]);
  try {
    decide(command, own_steps);
  } catch (const RefusedEntry& refusal) {
    return stop(error_reply(refusal.what()));
  } catch (const MissingPages&) {
    computation.next = first;
    computation.attempt.need_pages();
    return follow(computation.attempt.read());
  }
  for (std::size_t i = 0; i < (command.decided ? command.decided->steps : own_steps).size(); ++i) {
    computation.chosen.push_back({&command, command.decided ? i : added_[first + i].index});
    add_step(command.effective().steps[computation.chosen.back().index]);
  }
  if (command.decided && command.decided->value) computation.computed.add(command.decided->value->size());
  return Progress::deciding;
}

/// Runs those of the command's `steps` whose keys have copies.
void CommandTransaction::decide(TranslatedCommand& command, std::span<const Step> steps) {
  EntryCopies& copies = computation_->attempt.entries();
  std::vector<Step> on_copies;
  for (const Step& step : steps) {
    if (copies.has(step.key)) {
      on_copies.push_back(step);
    } else if (step.may_write()) {
      computation_->written_unread.insert(step.key);
    }
  }
  const bool detaches_expiry = command.translation.copies_expiry;
  const auto expiry = detaches_expiry ? copies.absolute_expiry(steps.front().key) : std::nullopt;
  std::optional<Translation> decided = try_command(command.translation, on_copies, copies, refuses_as_whole_);
  if (detaches_expiry && decided && !decided->steps.empty()) detach_expiry(decided->steps.front(), expiry, copies);
  // A command with steps in other slots is never decided, and other threads may be reading it.
  if (decided || command.decided) command.decided = std::move(decided);
}

ScriptRun& CommandTransaction::present_script() const { return *added_[computation_->next].command->script; }

CommandTransaction::Progress CommandTransaction::run_scripts(Interpreter& interpreter) {
  const auto is_slow = [this] { return present_script().pace() == ScriptPace::slow; };
  const auto may_run_here = [&] { return !is_slow() && !present_script().is_waiting(); };
  const dht::Instant end = service_.now() + (is_slow() ? dht::Duration() : kScriptTaskTime);
  Progress progress = run_script(interpreter);
  while ((progress == Progress::deciding || (progress == Progress::needs_interpreter && may_run_here())) &&
         service_.now() < end)
    progress = progress == Progress::deciding ? decide_next() : run_script(interpreter);
  return progress;
}

CommandTransaction::Progress CommandTransaction::run_script(Interpreter& interpreter) {
  auto& [attempt, chosen, script_writes, script_steps, written_unread, computed, next] = *computation_;
  TranslatedCommand& command = *added_[next].command;
  dht::Instant now = service_.now();
  if (!work_.has_time(now)) return error() ? Progress::failed : stop(error_reply(kLateScript));
  const auto used = command.script->attempt(interpreter, service_, attempt.entries(), work_.deadline, now);
  if (!used) {
    // The earlier commands must run on the copy of a key that the script has found. Otherwise only it runs again.
    for (const std::string& key : command.script->request().found_keys) {
      if (written_unread.contains(key)) return begin_attempt();
    }
    command.script->add_keys_to(attempt);
    return follow(attempt.read());
  }
  // The script may have been stopped only because its entries do not belong together.
  if (command.script->outcome().was_stopped && !attempt.is_snapshot() && now < work_.deadline) return begin_attempt();
  if (command.script->outcome().was_stopped) return stop(std::move(command.script->outcome().reply));
  std::string& reply = command.script->outcome().reply;
  returned_bytes_ += reply.size();
  computed.add(reply.size());
  command.decided = fixed_reply(std::move(reply));
  attempt.entries().merge(*used);
  script_writes.merge(*used);
  next += std::max<std::size_t>(command.translation.steps.size(), 1);
  // The entries that were read, and those that are written, may each fill a transaction.
  const bool may_fit = script_writes.bytes() <= 2 * (limits_.bytes() + service_.limits.max_value_bytes);
  return may_fit ? Progress::deciding : fail(dht::Errc::too_large);
}

void CommandTransaction::choose_script_writes() {
  const EntryCopies written = std::exchange(computation_->script_writes, {});
  if (!written.has_changes()) return;
  dht::base::TransactionSize size;
  for (const Step& step : computation_->script_steps.emplace_back(written.changing_steps()).get())
    size.add(steps_.emplace_back(step));
  computation_->computed.add(size.bytes());
  computation_->chosen.resize(steps_.size());
}

CommandTransaction::Progress CommandTransaction::finish(dht::TransactionResult& result,
                                                        std::span<const CommandStep> sent) {
  has_written_ = !dht::base::only_reads(steps_);
  returned_bytes_ += dht::base::value_bytes_in(result);
  std::size_t next = result.steps.size() - sent.size();
  steps_.clear();  // they refer to the values that are freed below
  for (const auto& [command, index] : sent) {
    dht::StepResult& step = result.steps[next++];
    if (command == nullptr) continue;
    command->results.resize(command->effective().steps.size());
    command->results[index] = std::move(step);
    command->effective().value.reset();  // a job may compute a large value in each of many slots
  }
  if (computation_) open_claim_ = take_open_claim();
  computation_.reset();
  return Progress::done;
}

CommandTransaction::Progress CommandTransaction::fail(std::error_code error) noexcept {
  work_.fail(error);
  return Progress::failed;
}

CommandTransaction::Progress CommandTransaction::stop(std::string reply) noexcept {
  stop_reply_ = std::move(reply);
  return Progress::stopped;
}

}  // namespace dhtd::redis
