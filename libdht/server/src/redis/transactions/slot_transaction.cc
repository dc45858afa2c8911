#include "redis/transactions/slot_transaction.h"

#include <list>
#include <set>
#include <string_view>
#include <utility>

#include "model/transaction_run.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"
#include "redis/transactions/entry_copies.h"

namespace dhtd::redis {
namespace {

/// Runs a command on the copies. Returns the translation that replaces the command's own, if there is one.
std::optional<Translation> try_command(Translation& translation, std::span<const Step> steps, EntryCopies& copies) try {
  const std::vector<dht::StepResult> results = copies.run(steps);
  if (!translation.decide) return std::nullopt;
  Translation decided = translation.decide(results);
  copies.run(decided.steps);
  return decided;
} catch (const CommandError& error) {
  // A command with steps in other slots keeps its translation. The primary then finds the same error.
  if (steps.size() != translation.steps.size()) return std::nullopt;
  return fixed_reply(error_reply(error.what()));
}

}  // namespace

struct SlotTransaction::Decision {
  OptimisticTransaction attempt;
  std::vector<CommandStep> chosen{};  ///< one for each of `steps_`
  EntryCopies script_writes{};        ///< not chosen yet, so that scripts in a row write each key once
  std::list<dht::OwnedSteps> script_steps{};
  dht::base::TransactionSize computed{};
  std::size_t next = 0;  ///< an index into `added_`
};

SlotTransaction::SlotTransaction(const WatchedVersions& watched, RedisService& service) noexcept
    : watched_(watched), service_(service) {}

SlotTransaction::~SlotTransaction() = default;

void SlotTransaction::add(TranslatedCommand& command, std::size_t step) {
  added_.push_back({&command, step});
  if (command.translation.decide || command.script) must_read_ = true;
}

std::string_view SlotTransaction::exceeded_limit() const {
  dht::base::TransactionSize bytes;
  std::set<std::string_view> guarded;
  for (const auto& [command, index] : added_) {
    bytes.add(command->translation.steps[index]);
    if (must_read_) guarded.insert(command->translation.steps[index].key);
  }
  if (bytes.is_too_large()) return kTransactionBytesLimit;
  return size() + guarded.size() > dht::kMaxTransactionSteps ? kStepsLimit : "";
}

std::vector<Step> SlotTransaction::watch_checks() const {
  std::vector<Step> checks;
  checks.reserve(size());
  for (const auto& [key, version] : watched_)
    checks.push_back({.key = key, .condition = dht::base::has_version(version)});
  return checks;
}

SlotTransaction::Progress SlotTransaction::begin(dht::Instant deadline) {
  participant_.deadline = deadline;
  if (must_read_) return begin_attempt();
  steps_ = watch_checks();
  for (const auto& [command, index] : added_)
    steps_.push_back(command->translation.steps[index]);
  return Progress::send;
}

SlotTransaction::Progress SlotTransaction::begin_attempt() {
  steps_.clear();
  returned_bytes_ = 0;
  decision_ = std::make_unique<Decision>(Decision{OptimisticTransaction(service_.limits.max_value_bytes)});
  OptimisticTransaction& attempt = decision_->attempt;
  if (!attempt.join(participant_, service_.now())) return fail(error() ? error() : dht::Errc::not_applied);
  for (const auto& [command, index] : added_) {
    attempt.need(command->translation.steps[index].key);
    if (command->script && index == 0) command->script->add_keys_to(attempt);
  }
  return Progress::send;
}

std::span<const Step> SlotTransaction::steps() const noexcept {
  return decision_ ? decision_->attempt.steps() : steps_;
}

std::chrono::milliseconds SlotTransaction::timeout() const {
  return decision_ ? decision_->attempt.timeout(service_.now()) : service_.deadline();
}

SlotTransaction::Progress SlotTransaction::take(std::error_code error, dht::TransactionResult result) {
  const bool has_changed = error == dht::Errc::precondition_failed;
  if (has_changed && result.failed_step.value_or(0) < watched_.size()) return Progress::watched_key_changed;
  if (decision_) {
    const OptimisticTransaction::Next next = decision_->attempt.take(error, result, service_.now());
    return follow(next, std::move(result));
  }
  if (!error) return finish(result, added_);
  const bool has_step_failed = has_changed || error == dht::Errc::not_an_integer || error == dht::Errc::out_of_range;
  return has_step_failed ? begin_attempt() : fail(error);
}

SlotTransaction::Progress SlotTransaction::follow(OptimisticTransaction::Next next, dht::TransactionResult result) {
  if (next == OptimisticTransaction::Next::send) return Progress::send;
  if (next == OptimisticTransaction::Next::compute) return Progress::deciding;
  if (participant_.state == Participant::State::open) return begin_attempt();
  return error() ? Progress::failed : finish(result, decision_->chosen);
}

SlotTransaction::Progress SlotTransaction::decide_next() {
  Decision& decision = *decision_;
  const bool is_script = decision.next < added_.size() && added_[decision.next].command->script;
  if (!is_script) choose_script_writes();
  if (decision.computed.is_too_large()) return fail(dht::Errc::too_large);
  if (is_script) return Progress::needs_interpreter;
  if (decision.next == added_.size()) return follow(decision.attempt.commit(watch_checks(), steps_));
  const std::size_t first = decision.next;
  TranslatedCommand& command = *added_[first].command;
  std::vector<Step> own_steps;
  for (; decision.next < added_.size() && added_[decision.next].command == &command; ++decision.next)
    own_steps.push_back(command.translation.steps[added_[decision.next].index]);
  std::optional<Translation> decided = try_command(command.translation, own_steps, decision.attempt.entries());
  // A command with steps in other slots is never decided, and other threads may be reading it.
  if (decided || command.decided) command.decided = std::move(decided);
  for (std::size_t i = 0; i < (command.decided ? command.decided->steps : own_steps).size(); ++i) {
    decision.chosen.push_back({&command, command.decided ? i : added_[first + i].index});
    steps_.push_back(command.effective().steps[decision.chosen.back().index]);
  }
  if (command.decided && command.decided->value) decision.computed.add(command.decided->value->size());
  return Progress::deciding;
}

ScriptRun& SlotTransaction::present_script() const { return *added_[decision_->next].command->script; }

std::string SlotTransaction::stop_reply() const {
  return participant_.state == Participant::State::failed ? error_reply(kLateScript) : present_script().outcome().reply;
}

SlotTransaction::Progress SlotTransaction::run_scripts(Interpreter& interpreter) {
  const auto is_slow = [this] { return present_script().pace() == ScriptPace::slow; };
  const auto may_run_here = [&] { return !is_slow() && !present_script().is_waiting(); };
  const dht::Instant end = service_.now() + (is_slow() ? dht::Duration() : kScriptTaskTime);
  Progress progress = run_script(interpreter);
  while ((progress == Progress::deciding || (progress == Progress::needs_interpreter && may_run_here())) &&
         service_.now() < end)
    progress = progress == Progress::deciding ? decide_next() : run_script(interpreter);
  return progress;
}

SlotTransaction::Progress SlotTransaction::run_script(Interpreter& interpreter) {
  auto& [attempt, chosen, script_writes, script_steps, computed, next] = *decision_;
  TranslatedCommand& command = *added_[next].command;
  dht::Instant now = service_.now();
  if (!participant_.has_time(now)) return error() ? Progress::failed : Progress::script_stopped;
  const auto used = command.script->attempt(interpreter, service_, attempt.entries(), participant_.deadline, now);
  if (!used) {  // only this script runs again
    command.script->add_keys_to(attempt);
    return follow(attempt.read());
  }
  // The script may have been stopped only because its entries do not belong together.
  if (command.script->outcome().was_stopped && !attempt.is_snapshot() && now < participant_.deadline)
    return begin_attempt();
  if (command.script->outcome().was_stopped) return Progress::script_stopped;
  std::string& reply = command.script->outcome().reply;
  returned_bytes_ += reply.size();
  computed.add(reply.size());
  command.decided = fixed_reply(std::move(reply));
  attempt.entries().merge(*used);
  script_writes.merge(*used);
  next += command.translation.steps.size();
  // The entries that were read, and those that are written, may each fill a transaction.
  const bool may_fit = script_writes.bytes() <= 2 * (dht::kMaxTransactionBytes + service_.limits.max_value_bytes);
  return may_fit ? Progress::deciding : fail(dht::Errc::too_large);
}

void SlotTransaction::choose_script_writes() {
  const EntryCopies written = std::exchange(decision_->script_writes, {});
  if (!written.has_changes()) return;
  dht::base::TransactionSize size;
  for (const Step& step : decision_->script_steps.emplace_back(written.changing_steps()).get())
    size.add(steps_.emplace_back(step));
  decision_->computed.add(size.bytes());
  decision_->chosen.resize(steps_.size());
}

SlotTransaction::Progress SlotTransaction::finish(dht::TransactionResult& result, std::span<const CommandStep> sent) {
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
  decision_.reset();
  return Progress::done;
}

SlotTransaction::Progress SlotTransaction::fail(std::error_code error) noexcept {
  participant_.fail(error);
  return Progress::failed;
}

}  // namespace dhtd::redis
