#include "key_model.h"

#include <algorithm>
#include <map>
#include <set>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>

namespace dht::testing::history {
namespace {

using Kind = Operation::Kind;
using Outcome = Operation::Outcome;
using Demand = Step::Demand;

/// Stands for the versions of a value of which an old copy has brought back another attempt.
constexpr Version kOfSeveralAttempts = UINT64_MAX;

bool is_loss(const Operation& operation) { return operation.kind == Kind::loss; }

/// The entries of a history. Each value is written once and has one version. No two puts get the same version, unless
/// an entry was lost: the clock was then lost, too. An entry that a joining node brings may have any version.
/// After a loss, an old copy may have an attempt that a failover had discarded, and that was therefore sent again.
class Entries {
 public:
  Entries(std::span<const Operation> history, bool one_clock) {
    for (const Operation& operation : history) {
      if (operation.kind == Kind::put) add(operation.value);
    }
    for (const Operation& operation : history) {
      if (operation.kind == Kind::merge && find(operation.entry->value.view()) == kNobodys)
        add(operation.entry->value.view());
    }
    const bool has_loss = std::ranges::any_of(history, is_loss);
    for (const Operation& operation : history) {
      if (has_loss && operation.kind == Kind::merge) of_old_copies_.insert(operation.entry->version);
    }
    for (const Operation& operation : history) {
      if (operation.entry) learn(operation.entry->value.view(), operation.entry->version);
      if (operation.kind == Kind::put) learn(operation.value, operation.version);
    }
    if (!one_clock || has_loss) return;
    std::set<Version> given;
    for (const Operation& operation : history) {
      if (operation.kind == Kind::put) note_given(operation.value, given);
    }
  }

  EntryNumber find(std::string_view value) const {
    const auto found = numbers_.find(value);
    return found == numbers_.end() ? kNobodys : found->second;
  }
  std::vector<Version> versions() && { return std::move(versions_); }
  std::optional<std::string> contradiction() && { return std::move(contradiction_); }

 private:
  void add(std::string_view value) {
    const auto number = static_cast<EntryNumber>(versions_.size());
    if (!numbers_.emplace(value, number).second)
      throw std::invalid_argument(fmt::format("the value \"{}\" is written twice in one history", value));
    versions_.push_back(0);
  }

  void learn(std::string_view value, Version version) {
    const EntryNumber number = find(value);
    if (number == kNobodys || version == 0) return;
    const Version before = std::exchange(versions_[number], version);
    if (before == 0 || before == version) return;
    if (before == kOfSeveralAttempts || of_old_copies_.contains(before) || of_old_copies_.contains(version)) {
      versions_[number] = kOfSeveralAttempts;
    } else {
      contradiction_ = fmt::format("the value \"{}\" has two versions, {} and {}", value, before, version);
    }
  }

  void note_given(std::string_view value, std::set<Version>& given) {
    const Version version = versions_[find(value)];
    if (version != 0 && !given.insert(version).second)
      contradiction_ = fmt::format("version {} was given to \"{}\" and to another value", version, value);
  }

  std::map<std::string, EntryNumber, std::less<>> numbers_;
  std::vector<Version> versions_{0};
  std::set<Version> of_old_copies_;
  std::optional<std::string> contradiction_;
};

/// What must hold for a write with this condition to succeed.
Demand success_of(const Precondition& condition) {
  switch (condition.kind) {
    case Precondition::Kind::none:
      return Demand::anything;
    case Precondition::Kind::absent:
      return Demand::absent;
    case Precondition::Kind::present:
      return Demand::present;
    case Precondition::Kind::version:
      return Demand::version;
    case Precondition::Kind::value:
      break;
  }
  return Demand::entry;
}

/// What must hold for this condition to fail.
Demand failure_of(const Precondition& condition) {
  switch (condition.kind) {
    case Precondition::Kind::none:
      return Demand::nothing;
    case Precondition::Kind::absent:
      return Demand::present;
    case Precondition::Kind::present:
      return Demand::absent;
    case Precondition::Kind::version:
      return Demand::not_version;
    case Precondition::Kind::value:
      break;
  }
  return Demand::not_entry;
}

Step step_of(const Operation& operation, const Entries& entries) {
  Step step;
  step.invoked = operation.invoked;
  step.returned = operation.returned;
  step.required = operation.outcome != Outcome::unknown;
  if (step.required) step.existed = operation.existed;
  switch (operation.kind) {
    case Kind::get:
      if (operation.outcome == Outcome::unchanged) {
        step.invoked = std::max(operation.invoked, operation.due);
        step.version = operation.changed_from.value_or(0);
        step.demand = step.version == 0 ? Demand::absent : Demand::version;
        return step;
      }
      step.demand = operation.entry ? Demand::entry : Demand::absent;
      if (operation.entry) {
        step.entry = entries.find(operation.entry->value.view());
        step.ends = operation.entry->ttl.has_value();
      }
      return step;
    case Kind::merge:
      step.demand = Demand::older;
      step.version = operation.entry->version == 0 ? UINT64_MAX : operation.entry->version;
      step.leaves = {entries.find(operation.entry->value.view()), operation.entry->ttl ? kUnknownEnd : kEndless};
      return step;
    case Kind::loss:
      step.leaves = KeyState{};
      return step;
    case Kind::put:
    case Kind::erase:
      break;
  }
  step.version = operation.precondition.version;
  if (operation.precondition.kind == Precondition::Kind::value) step.entry = entries.find(operation.expected);
  if (operation.outcome == Outcome::precondition_failed) {
    step.demand = failure_of(operation.precondition);
    return step;
  }
  step.demand = success_of(operation.precondition);
  step.leaves = KeyState{};
  if (operation.kind == Kind::erase) return step;
  step.leaves->entry = entries.find(operation.value);
  if (operation.ttl.kind() == Ttl::Kind::after) step.leaves->end = step.leaves->entry;
  step.keeps_end = operation.ttl.kind() == Ttl::Kind::keep;
  return step;
}

bool matters(const Operation& operation) {
  const bool tells_nothing = operation.kind == Kind::get && operation.outcome == Outcome::unknown;
  return operation.outcome != Outcome::not_applied && !tells_nothing;
}

}  // namespace

KeyModel::KeyModel(std::span<const Operation> history, bool one_clock) {
  Entries entries(history, one_clock);
  for (std::size_t at = 0; at < history.size(); ++at) {
    if (!matters(history[at])) continue;
    steps_.push_back(step_of(history[at], entries));
    steps_.back().operation = at;
  }
  std::stable_sort(steps_.begin(), steps_.end(), [](const Step& a, const Step& b) { return a.invoked < b.invoked; });
  for (const Operation& operation : history) {
    if (operation.kind != Kind::put || operation.ttl.kind() != Ttl::Kind::after) continue;
    const EndNumber end = entries.find(operation.value);
    if (end >= ends_.size()) ends_.resize(end + 1);
    ends_[end] = operation.due;
  }
  versions_ = std::move(entries).versions();
  contradiction_ = std::move(entries).contradiction();
}

bool KeyModel::holds(const Step& step, const KeyState& state) const noexcept {
  const EntryNumber entry = state.entry;
  switch (step.demand) {
    case Demand::anything:
      return true;
    case Demand::nothing:
      return false;
    case Demand::absent:
      return entry == kAbsent;
    case Demand::present:
      return entry != kAbsent;
    case Demand::entry:
      return entry == step.entry;
    case Demand::not_entry:
      return entry != step.entry;
    case Demand::version:
      return entry != kAbsent && (versions_[entry] == step.version || versions_[entry] == kOfSeveralAttempts);
    case Demand::not_version:
      return entry == kAbsent || versions_[entry] != step.version;
    case Demand::older:
      break;
  }
  return entry == kAbsent || versions_[entry] < step.version || versions_[entry] == kOfSeveralAttempts;
}

std::optional<KeyState> KeyModel::apply(const Step& step, const KeyState& state) const noexcept {
  if (step.existed && *step.existed != (state.entry != kAbsent)) return std::nullopt;
  if (!holds(step, state)) return std::nullopt;
  if (step.ends && state.end != kUnknownEnd && *step.ends != (state.end != kEndless)) return std::nullopt;
  KeyState next = step.leaves.value_or(state);
  if (step.keeps_end) next.end = state.end;
  return next;
}

Instant KeyModel::earliest_end(const KeyState& state) const noexcept {
  if (state.end == kEndless) return Operation::kNever;
  return state.end == kUnknownEnd ? Instant{Duration::min()} : ends_[state.end];
}

}  // namespace dht::testing::history
