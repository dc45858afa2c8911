#include "redis/transactions/slot_transaction.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/model/transaction_run.h"
#include "redis/protocol/arguments.h"
#include "redis/protocol/error_texts.h"
#include "redis/transactions/entry_copies.h"

namespace dhtd::redis {
namespace {

Step require_version(std::string_view key, dht::Version version) {
  return {.key = key, .condition = dht::base::has_version(version)};
}

/// Returns steps that own their bytes, and a reply that is ready.
Translation script_effects(std::vector<Step> steps, std::string reply) {
  auto bytes = std::make_unique<std::string>();
  for (const Step& step : steps)
    bytes->append(step.key).append(step.value);
  std::string_view rest = *bytes;
  for (Step& step : steps) {
    for (std::string_view* view : {&step.key, &step.value}) {
      *view = rest.substr(0, view->size());
      rest.remove_prefix(view->size());
    }
  }
  return {.steps = std::move(steps), .reply = fixed_reply(std::move(reply)).reply, .value = std::move(bytes)};
}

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
  EntryCopies copies;
  std::vector<Step> guards{};
  std::vector<CommandStep> chosen{};
  dht::base::TransactionSize computed{};
  std::size_t next = 0;  ///< an index into `added_`
};

SlotTransaction::SlotTransaction(const WatchedVersions& watched, std::size_t max_value_bytes) noexcept
    : watched_(watched), max_value_bytes_(max_value_bytes) {}

SlotTransaction::~SlotTransaction() = default;

void SlotTransaction::add(TranslatedCommand& command, std::size_t step) {
  added_.push_back({&command, step});
  if (command.translation.decide || command.script) is_reading_ = true;
}

std::span<const Step> SlotTransaction::steps() {
  if (steps_.empty()) is_reading_ ? prepare_reads() : prepare_writes({}, added_);
  return steps_;
}

SlotTransaction::Progress SlotTransaction::take(std::error_code error, dht::TransactionResult result) {
  const bool has_changed = error == dht::Errc::precondition_failed;
  if (has_changed && result.failed_step.value_or(0) < watched_.size()) return Progress::watched_key_changed;
  if (has_changed || error == dht::Errc::not_an_integer || error == dht::Errc::out_of_range) {
    prepare_reads();
    return Progress::send_again;
  }
  if (error) return Progress::failed;
  if (is_reading_) return begin_decision(std::move(result.steps));
  has_written_ = !dht::base::only_reads(steps_);
  std::size_t next = steps_.size() - sent_.size();
  steps_.clear();  // they refer to the values that are freed below
  for (const auto& [command, index] : sent_) {
    command->results.resize(command->effective().steps.size());
    command->results[index] = std::move(result.steps[next++]);
    command->effective().value.reset();  // a job may compute a large value in each of many slots
  }
  return Progress::done;
}

std::set<std::string_view> SlotTransaction::keys() const {
  std::set<std::string_view> all;
  for (const auto& [command, index] : added_) {
    all.insert(command->translation.steps[index].key);
    if (command->script && index == 0)
      command->script->request().for_each_key([&all](std::string_view key) { all.insert(key); });
  }
  return all;
}

std::string_view SlotTransaction::exceeded_limit() const {
  dht::base::TransactionSize bytes;
  for (const auto& [command, index] : added_)
    bytes.add(command->translation.steps[index]);
  if (bytes.is_too_large()) return kTransactionBytesLimit;
  return size() + (is_reading_ ? keys().size() : 0) > dht::kMaxTransactionSteps ? kStepsLimit : "";
}

void SlotTransaction::prepare_reads() {
  is_reading_ = true;
  steps_.clear();
  for (const std::string_view key : keys())
    steps_.push_back(Step::read(key));
}

SlotTransaction::Progress SlotTransaction::begin_decision(std::vector<dht::StepResult> read) {
  decision_ = std::make_unique<Decision>(Decision{EntryCopies(max_value_bytes_)});
  script_reply_bytes_ = 0;
  for (std::size_t i = 0; i < read.size(); ++i) {
    decision_->guards.push_back(require_version(steps_[i].key, read[i].version));
    decision_->copies.add(steps_[i].key, std::move(read[i]));
  }
  return Progress::deciding;
}

SlotTransaction::Progress SlotTransaction::decide_next() {
  Decision& decision = *decision_;
  if (decision.next == added_.size()) {
    prepare_writes(decision.guards, std::move(decision.chosen));
    decision_.reset();
    return Progress::send_again;
  }
  TranslatedCommand& command = *added_[decision.next].command;
  if (command.script) return Progress::needs_interpreter;
  std::vector<Step> own_steps;
  for (std::size_t i = decision.next; i < added_.size() && added_[i].command == &command; ++i)
    own_steps.push_back(command.translation.steps[added_[i].index]);
  command.decided = try_command(command.translation, own_steps, decision.copies);
  return choose_steps();
}

ScriptRun& SlotTransaction::present_script() const { return *added_[decision_->next].command->script; }

ScriptPace SlotTransaction::script_pace() const { return present_script().pace(); }

const std::string& SlotTransaction::stop_reply() const { return present_script().outcome().reply; }

SlotTransaction::Progress SlotTransaction::run_script(Interpreter& interpreter, RedisService& service,
                                                      dht::Duration time_left) {
  TranslatedCommand& command = *added_[decision_->next].command;
  const ScriptPace pace = script_pace();
  std::optional<EntryCopies> used = command.script->attempt(interpreter, service, decision_->copies, time_left);
  if (!used) {
    // A script that has only become slow needs no further keys, so the earlier commands need not run again.
    if (script_pace() != pace) return Progress::needs_interpreter;
    prepare_reads();
    return Progress::send_again;
  }
  if (command.script->outcome().was_stopped) return Progress::script_stopped;
  std::string& reply = command.script->outcome().reply;
  script_reply_bytes_ += reply.size();
  decision_->computed.add(reply.size());
  command.decided = script_effects(used->changing_steps(), std::move(reply));
  decision_->copies.merge(*std::move(used));
  return choose_steps();
}

SlotTransaction::Progress SlotTransaction::choose_steps() {
  auto& [copies, guards, chosen, computed, next] = *decision_;
  TranslatedCommand& command = *added_[next].command;
  for (; next < added_.size() && added_[next].command == &command; ++next) {
    if (!command.decided) chosen.push_back(added_[next]);
  }
  for (std::size_t i = 0; command.decided && i < command.decided->steps.size(); ++i)
    chosen.push_back({&command, i});
  if (command.decided && command.decided->value) computed.add(command.decided->value->size());
  return computed.is_too_large() ? Progress::too_large : Progress::deciding;
}

void SlotTransaction::prepare_writes(std::span<const Step> guards, std::vector<CommandStep> steps) {
  is_reading_ = false;
  sent_ = std::move(steps);
  steps_.clear();
  for (const auto& [key, version] : watched_)
    steps_.push_back(require_version(key, version));
  steps_.insert(steps_.end(), guards.begin(), guards.end());
  for (const auto& [command, index] : sent_)
    steps_.push_back(command->effective().steps[index]);
}

}  // namespace dhtd::redis
