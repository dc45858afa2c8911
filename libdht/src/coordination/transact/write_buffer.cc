#include "coordination/transact/write_buffer.h"

#include <algorithm>
#include <utility>

#include "base/borrowed_steps.h"
#include "model/transaction_run.h"

namespace dht::coordination {
namespace {

/// True if the step's effect does not depend on the entry before it.
bool overwrites(const TransactionStep& step) noexcept {
  using Action = TransactionStep::Action;
  const bool replaces = step.action == Action::erase || (step.action == Action::put && step.ttl != Ttl::keep());
  return replaces && step.condition.kind == Precondition::Kind::none;
}

TransactionStep without_result(TransactionStep step) {
  if (step.returns != TransactionStep::Returns::string_before) step.returns = TransactionStep::Returns::nothing;
  return borrowed::to_owned(std::move(step));
}

TransactionStep without_conditions(TransactionStep step) {
  step.condition = {};
  step.skips = false;
  step.only_if = TransactionStep::OnlyIf::always;
  return without_result(std::move(step));
}

}  // namespace

WriteBuffer::Key& WriteBuffer::state_of(std::string_view key) {
  const auto at = keys_.lower_bound(key);
  return at != keys_.end() && at->first == key ? at->second : keys_.emplace_hint(at, key, Key())->second;
}

bool WriteBuffer::knows(std::string_view key) const {
  const auto at = keys_.find(key);
  if (at == keys_.end()) return false;
  const Key& state = at->second;
  return state.is_current || state.read_version || (!state.steps.empty() && overwrites(state.steps.front()));
}

void WriteBuffer::add_reads(std::span<const TransactionStep> reads, std::span<StepResult> results) {
  ++snapshots_;
  for (std::size_t i = 0; i < reads.size(); ++i) {
    if (knows(reads[i].key)) continue;
    Key& key = state_of(reads[i].key);
    key.read_version = results[i].version;
    key.read_bytes = results[i].value.transform(&Value::size).value_or(0);
    key.entry = base::copy_of_entry(std::move(results[i]));
    if (key.entry) key.pages = base::TreeCopy(*key.entry);
  }
}

std::optional<std::size_t> WriteBuffer::add_pages(std::span<const TransactionStep> questions,
                                                  std::span<const StepResult> answers) {
  for (std::size_t i = 0; i < questions.size(); ++i) {
    if (!state_of(questions[i].key).pages.take_pages(questions[i], answers[i])) return i;
  }
  return std::nullopt;
}

void WriteBuffer::defer(const TransactionStep& step) { state_of(step.key).steps.push_back(without_result(step)); }

/// Runs the deferred steps of a known key. Returns false, and leaves them undecided, if they lack pages.
bool WriteBuffer::catch_up(std::string_view name, Key& key) {
  if (!key.is_current) key.is_guarded = key.steps.empty() || !overwrites(key.steps.front());
  key.is_current = true;
  if (key.decided == key.steps.size()) return true;
  const auto first = key.steps.begin() + static_cast<std::ptrdiff_t>(key.decided);
  const std::vector<TransactionStep> deferred(first, key.steps.end());
  key.steps.erase(first, key.steps.end());
  TransactionResult unused;
  const std::optional<std::error_code> error = run_on_copies(deferred, unused);
  if (!error) {
    key.steps.append_range(deferred);
    return false;
  }
  if (*error && !failure_.error) failure_ = {*error, std::string(name)};
  return true;
}

std::error_code WriteBuffer::run(std::span<const TransactionStep> steps, TransactionResult& result,
                                 std::vector<TransactionStep>& questions) {
  bool has_pages = true;
  for (const TransactionStep& step : steps)
    has_pages &= catch_up(step.key, state_of(step.key));
  if (has_pages && failure_.error) return failure_.error;
  if (const auto error = has_pages ? run_on_copies(steps, result) : std::nullopt) return *error;
  for (const TransactionStep& step : steps) {
    base::TreeCopy& pages = state_of(step.key).pages;
    if (pages.lacks_pages()) questions.push_back(pages.take_question(step.key));
  }
  return Errc::corrupt;
}

std::optional<std::error_code> WriteBuffer::run_on_copies(std::span<const TransactionStep> steps,
                                                          TransactionResult& result) {
  if (const std::error_code error = base::check_steps(steps, kMaxKeyBytes, kMaxValueBytes)) return error;
  base::TransactionRun copies(steps);
  for (std::size_t i = 0; i < copies.keys().size(); ++i)
    copies.set_entry(i, state_of(copies.keys()[i].key).entry);
  base::CopiedPages pages([this](std::string_view key) { return &state_of(key).pages; });
  const auto next_version = [this](bool is_for_head) {
    return provisional_version_ = base::version_from(provisional_version_ + 1, is_for_head);
  };
  const std::error_code error = copies.run(base::kCopyTimeMs, kMaxValueBytes, next_version, nullptr,
                                           {.is_allowed = true, .is_copy = true, .store = &pages});
  if (copies.has_gap() && error != Errc::too_large) return std::nullopt;
  result = std::move(copies.result());
  if (error) return error;
  if (copies.changed_page_bytes() != 0) pages.apply(copies.changes());
  for (base::TransactionRun::KeyState& copy : copies.keys()) {
    if (copy.is_changed) state_of(copy.key).entry = std::move(copy.entry);
  }
  for (std::size_t i = 0; i < steps.size(); ++i) {
    if (!result.steps[i].is_done || !steps[i].may_write()) continue;
    Key& key = state_of(steps[i].key);
    TransactionStep step = steps[i];
    const std::optional<Value>& answer = result.steps[i].value;
    const bool has_answer = step.action == TransactionStep::Action::edit && answer;
    const auto repeatable = has_answer ? base::repeatable_edit(step.value, answer->view()) : std::nullopt;
    if (repeatable) step.value = *repeatable;
    key.steps.push_back(without_conditions(std::move(step)));
    key.decided = key.steps.size();
  }
  return std::error_code();
}

/// The primary decides the steps that lack pages.
void WriteBuffer::finish() {
  for (auto& [name, key] : keys_) {
    if (key.is_current) catch_up(name, key);
  }
}

std::vector<TransactionStep> WriteBuffer::commit_steps() const {
  if (std::ranges::all_of(keys_, [](const auto& item) { return item.second.steps.empty(); })) return validation_steps();
  std::vector<TransactionStep> steps;
  for (const auto& [name, key] : keys_) {
    const std::size_t first = steps.size();
    if (key.is_guarded && key.decided == 0) steps.push_back({.key = name});
    steps.append_range(key.steps);
    if (key.is_guarded) steps[first].condition = Precondition::matches(key.read_version.value_or(0));
  }
  return steps;
}

std::vector<TransactionStep> WriteBuffer::guard_steps() const {
  std::vector<TransactionStep> steps;
  for (const auto& [name, key] : keys_) {
    if (key.is_guarded)
      steps.push_back({.key = name, .condition = Precondition::matches(key.read_version.value_or(0))});
  }
  return steps;
}

bool WriteBuffer::is_guard(const TransactionStep& step) const {
  const auto at = keys_.find(step.key);
  return at != keys_.end() && at->second.is_guarded &&
         step.condition == Precondition::matches(at->second.read_version.value_or(0));
}

std::vector<std::string> WriteBuffer::keys_to_prefetch() const {
  std::vector<std::string> names;
  std::size_t bytes = 0;
  for (const auto& [name, key] : keys_) {
    if (!key.is_guarded) continue;
    names.push_back(name);
    bytes += name.size() + key.read_bytes;
  }
  if (names.size() > kMaxTransactionSteps || bytes > kMaxTransactionBytes / 2) names.clear();
  return names;
}

}  // namespace dht::coordination
