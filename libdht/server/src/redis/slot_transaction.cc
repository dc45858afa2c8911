#include "redis/slot_transaction.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "base/transaction_run.h"
#include "redis/arguments.h"
#include "redis/error_texts.h"

namespace dhtd::redis {
namespace {

Step require_version(std::string_view key, dht::Version version) {
  return {.key = key, .condition = dht::base::has_version(version)};
}

/// Copies of entries, on which steps do the same as at the primary.
class EntryCopies {
 public:
  explicit EntryCopies(std::size_t max_value_bytes) noexcept : max_value_bytes_(max_value_bytes) {}

  void add(std::string_view key, dht::StepResult read) { entries_[key] = dht::base::copy_of_entry(std::move(read)); }

  /// Throws CommandError, and changes nothing, if a step fails.
  std::vector<dht::StepResult> run(std::span<const Step> steps) {
    if (steps.empty()) return {};
    dht::base::TransactionRun transaction(steps);
    for (std::size_t i = 0; i < transaction.keys().size(); ++i)
      transaction.set_entry(i, entries_[transaction.keys()[i].key]);
    // No command looks at versions, so any version will do.
    const auto error = transaction.run(dht::base::kCopyTimeMs, max_value_bytes_, [] { return dht::Version{1}; });
    if (error == dht::Errc::not_an_integer) {
      const auto& entry =
          transaction.keys()[transaction.key_of_step(transaction.result().failed_step.value_or(0))].entry;
      if (entry && dht::base::Collection::in(entry->value.view())) throw CommandError(kWrongType);
    }
    if (error) throw CommandError(error_text(error));
    for (auto& state : transaction.keys())
      entries_[state.key] = std::move(state.entry);
    return std::move(transaction.result().steps);
  }

 private:
  const std::size_t max_value_bytes_;
  std::map<std::string_view, std::optional<dht::StoredEntry>> entries_;
};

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
  if (command.translation.decide) is_reading_ = true;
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
  for (const auto& [command, index] : added_)
    all.insert(command->translation.steps[index].key);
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
  for (std::size_t i = 0; i < read.size(); ++i) {
    decision_->guards.push_back(require_version(steps_[i].key, read[i].version));
    decision_->copies.add(steps_[i].key, std::move(read[i]));
  }
  return Progress::deciding;
}

SlotTransaction::Progress SlotTransaction::decide_next() {
  auto& [copies, guards, chosen, computed, next] = *decision_;
  if (next == added_.size()) {
    prepare_writes(guards, std::move(chosen));
    decision_.reset();
    return Progress::send_again;
  }
  const std::size_t first = next;
  TranslatedCommand& command = *added_[first].command;
  std::vector<Step> own_steps;
  for (; next < added_.size() && added_[next].command == &command; ++next)
    own_steps.push_back(command.translation.steps[added_[next].index]);
  command.decided = try_command(command.translation, own_steps, copies);
  for (std::size_t i = 0; i < (command.decided ? command.decided->steps.size() : own_steps.size()); ++i)
    chosen.push_back(command.decided ? CommandStep{&command, i} : added_[first + i]);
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
