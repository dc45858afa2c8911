#include "model/transaction_run.h"

#include <string>
#include <unordered_map>
#include <utility>

#include <dht/error.h>

#include "base/assert.h"
#include "base/borrowed_steps.h"
#include "model/collection.h"
#include "model/collection_query.h"
#include "model/edit.h"
#include "model/entry_index.h"
#include "model/indexed_edit.h"
#include "model/indexed_query.h"
#include "model/key_events.h"
#include "model/patch.h"

bool dht::TransactionStep::may_write() const noexcept {
  return action != Action::read && (action != Action::edit || !base::is_search(value));
}

namespace dht::base {
namespace {

using Action = TransactionStep::Action;
using OnlyIf = TransactionStep::OnlyIf;
using Returns = TransactionStep::Returns;

bool needs_value(const TransactionStep& step) noexcept {
  // `expire` stores the entry again, with its value.
  return step.returns != Returns::nothing || step.condition.kind == Precondition::Kind::value ||
         step.action == Action::add || step.action == Action::expire || step.action == Action::edit;
}

void note_step(const TransactionStep& step, TransactionRun::KeyState& state) noexcept {
  state.needs_value |= needs_value(step);
  state.may_store |= step.action != Action::erase && step.may_write();
  state.has_large_put |= step.action == Action::put && step.value.size() >= kLeastPatchedBytes;
  state.has_version_condition |= step.condition.kind == Precondition::Kind::version;
}

/// True if an entry that ends at `now_at_ms` may get the new end `next_ms`. Zero means that the entry does not end.
bool allows(OnlyIf only_if, std::uint64_t now_at_ms, std::uint64_t next_ms) noexcept {
  const auto end = [](std::uint64_t at_ms) { return at_ms == 0 ? PartitionStorage::kNeverExpires : at_ms; };
  switch (only_if) {
    case OnlyIf::always:
      return true;
    case OnlyIf::has_no_ttl:
      return now_at_ms == 0;
    case OnlyIf::has_ttl:
      return now_at_ms != 0;
    case OnlyIf::later:
      return end(next_ms) > end(now_at_ms);
    case OnlyIf::earlier:
      return end(next_ms) < end(now_at_ms);
  }
  return false;
}

bool repeats_a_key(std::span<const TransactionStep> steps, std::span<const TransactionRun::KeyState> keys) noexcept {
  return steps.size() > keys.size();
}

bool is_indexed(const TransactionRun::KeyState& state) noexcept { return state.index && state.index->is_open(); }

/// The entry must exist, and no editor may borrow its value.
void prepare_index(const TransactionStep& step, TransactionRun::KeyState& state) {
  if (state.entry->value.size() < EntryIndex::kLeastValueBytes) return;
  if (!state.index) state.index = std::make_shared<EntryIndex>();
  state.index->prepare(step, state.entry->value);
}

std::size_t size_of_change(const TransactionRun::KeyState& state) noexcept {
  return state.is_changed ? state.key.size() + (state.entry ? state.entry->value.size() : 0) : 0;
}

/// A copy of the entry, also while an editor or an index has its value.
std::optional<StoredEntry> present_entry(const TransactionRun::KeyState& state) {
  if (!state.entry || (!state.editor && !is_indexed(state))) return state.entry;
  std::string value = state.editor ? state.editor->value().value_or("") : state.index->collection().encode();
  return StoredEntry{Value(std::move(value)), state.entry->version, state.entry->copy_of, state.entry->expires_at_ms};
}

StorageChange change_to(std::string_view key, const std::optional<StoredEntry>& entry) noexcept {
  return entry ? put_of(key, *entry) : StorageChange{.kind = StorageChange::Kind::erase, .key = key};
}

}  // namespace

OperationId write_as_transaction(dht::Table& table, const WriteRequest& request, const WriteOptions& options,
                                 WriteHandler handler) {
  const bool is_put = request.kind == WriteRequest::Kind::put;
  const TransactionStep step = is_put ? borrowed::put(request.key, request.value, options.precondition, options.ttl)
                                      : borrowed::erase(request.key, options.precondition);
  return table.transact({&step, 1}, {.deadline = options.deadline},
                        [handler = std::move(handler)](std::error_code error, const TransactionResult& result) mutable {
                          if (error) return handler(error, {});
                          handler({},
                                  {.version = result.steps.front().version, .existed = result.steps.front().existed});
                        });
}

bool fits_one_partition(std::span<const TransactionStep> steps, std::size_t max_steps) noexcept {
  return steps.size() <= max_steps && !size_of_steps(steps).is_too_large();
}

bool fits_several_partitions(std::span<const TransactionStep> steps) noexcept {
  return steps.size() <= kMaxTotalTransactionSteps && size_of_steps(steps).bytes() <= kMaxTotalTransactionBytes;
}

std::error_code check_steps(std::span<const TransactionStep> steps, std::size_t max_key_bytes,
                            std::size_t max_value_bytes) noexcept {
  if (steps.empty()) return Errc::invalid_argument;
  if (steps.size() > kMaxTotalTransactionSteps) return Errc::too_large;
  TransactionSize size;
  for (const TransactionStep& step : steps) {
    if (const std::error_code error = check_key(step.key, max_key_bytes)) return error;
    if (!step.ttl.is_valid()) return Errc::invalid_argument;
    const std::size_t overhead = step.action == Action::edit ? kEditOverheadBytes : 0;
    if (step.value.size() > max_value_bytes + overhead || step.condition.value.size() > kMaxValueBytes)
      return Errc::too_large;
    size.add(step);
  }
  return size.exceeds_total() ? Errc::too_large : std::error_code();
}

std::optional<std::chrono::milliseconds> ttl_at(std::uint64_t now_ms, std::uint64_t expires_at_ms) noexcept {
  if (expires_at_ms == 0) return std::nullopt;
  return std::chrono::milliseconds(expires_at_ms > now_ms ? expires_at_ms - now_ms : 0);
}

std::uint64_t expiry_after(const Ttl& ttl, std::uint64_t now_ms, std::uint64_t before_ms) noexcept {
  switch (ttl.kind()) {
    case Ttl::Kind::none:
      return 0;
    case Ttl::Kind::keep:
      return before_ms;
    case Ttl::Kind::after:
      break;
  }
  return now_ms + static_cast<std::uint64_t>(ttl.time().count());
}

std::optional<StoredEntry> copy_of_entry(StepResult read) {
  if (!read.existed) return std::nullopt;
  return StoredEntry{.value = std::move(read.value).value_or(Value()),
                     .version = read.version,
                     .expires_at_ms = read.ttl ? kCopyTimeMs + static_cast<std::uint64_t>(read.ttl->count()) : 0};
}

TransactionRun::TransactionRun(std::span<const TransactionStep> steps) : steps_(steps) {
  DHT_ASSERT(!steps.empty());
  if (steps.size() == 1) {
    only_key_.key = steps.front().key;
    note_step(steps.front(), only_key_);
    return;
  }
  std::unordered_map<std::string_view, std::uint32_t> numbers;
  for (const TransactionStep& step : steps) {
    const auto [at, is_new] = numbers.try_emplace(step.key, static_cast<std::uint32_t>(keys_.size()));
    if (is_new) keys_.push_back({.key = step.key});
    note_step(step, keys_[at->second]);
    key_of_step_.push_back(at->second);
  }
}

void TransactionRun::own_bytes() {
  if (owned_) return;
  owned_.emplace(steps_);
  steps_ = owned_->get();
  for (std::size_t i = 0; i < steps_.size(); ++i)
    state_of_step(i).key = steps_[i].key;
}

void TransactionRun::set_entry(std::size_t index, std::optional<StoredEntry> entry) noexcept {
  KeyState& state = keys()[index];
  state.entry = std::move(entry);
  if (!state.entry) return;
  state.version_before = state.entry->version;
  if (state.needs_value) read_.add(state.entry->value.size());
}

void TransactionRun::watch(std::size_t index) {
  keys()[index].is_watched = true;
  if (!member_changes_) member_changes_ = std::make_unique<MemberChanges>(keys().size());
}

std::error_code TransactionRun::run(std::uint64_t now_ms, std::size_t max_value_bytes, Function<Version()> next_version,
                                    const AbsenceMarks* marks) {
  max_value_bytes_ = max_value_bytes;
  marks_ = marks;
  if (has_read_too_much()) return Errc::too_large;
  result_.steps.resize(steps_.size());
  // The result travels in one message, and so do the changes.
  TransactionSize returned;
  // A peer may refuse a large reply to a read, but not one to a write, which would then break a full connection.
  const bool may_return_more = steps_.size() > 1 && only_reads(steps_);
  for (std::size_t i = 0; i < steps_.size(); ++i) {
    KeyState& state = state_of_step(i);
    std::error_code error = state.is_watched ? run_watched_step(i, now_ms, next_version)
                                             : run_step(steps_[i], state, result_.steps[i], now_ms, next_version);
    if (state.editor && state.last_edit == i) close_editor(state);
    if (result_.steps[i].value) returned.add(result_.steps[i].value->size());
    if (may_return_more ? returned.exceeds_total() : returned.is_too_large()) error = Errc::too_large;
    if (!error) continue;
    // No single member is the cause if their changes together are too large.
    result_ = {.failed_step = changed_.is_too_large() ? std::nullopt : std::optional(i)};
    return error;
  }
  for (KeyState& state : keys()) {
    if (is_indexed(state) && state.entry && state.is_changed && steps_.size() > 1)
      state.entry->value = Value(state.index->collection().encode());
    changed_.add(size_of_change(state));
  }
  if (!changed_.is_too_large()) return {};
  result_ = {};
  return Errc::too_large;
}

std::error_code TransactionRun::run_watched_step(std::size_t i, std::uint64_t now_ms,
                                                 Function<Version()>& next_version) {
  const TransactionStep& step = steps_[i];
  if (has_flag(step, kIsMerged)) return kKeyIsWatched;
  KeyState& state = state_of_step(i);
  if (step.may_write() && member_changes_->must_keep(key_of_step(i), step.member)) {
    std::optional<StoredEntry> entry = present_entry(state);
    changed_.add(state.key.size() + (entry ? entry->value.size() : 0));
    if (changed_.is_too_large()) return Errc::too_large;
    member_changes_->keep(key_of_step(i), std::move(entry));
  }
  std::string events;
  state.events = &events;
  const std::error_code error = run_step(step, state, result_.steps[i], now_ms, next_version);
  state.events = nullptr;
  if (!events.empty()) member_changes_->add(key_of_step(i), step.member, events);
  return error;
}

/// For a condition that does not hold by the key's entry. It still holds if it has a mark of an absence that has
/// lasted.
std::optional<Errc> TransactionRun::refusal_of_condition(const TransactionStep& step,
                                                         const KeyState& state) const noexcept {
  const Precondition& condition = step.condition;
  const bool has_mark = condition.kind == Precondition::Kind::version && is_absence_mark(condition.version);
  if (!has_mark || marks_ == nullptr || state.entry || state.is_changed) return Errc::precondition_failed;
  const AbsenceMarks::Erased erased = marks_->erased_since(condition.version, state.key);
  if (erased == AbsenceMarks::Erased::no) return std::nullopt;
  const bool tells_doubt = erased == AbsenceMarks::Erased::perhaps && has_flag(step, kTellsDoubt);
  return tells_doubt ? kAbsenceUnknown : Errc::precondition_failed;
}

std::error_code TransactionRun::run_step(const TransactionStep& step, KeyState& state, StepResult& result,
                                         std::uint64_t now_ms, Function<Version()>& next_version) {
  std::optional<StoredEntry>& entry = state.entry;
  result.existed = entry.has_value();
  // An index pays only if a key has several steps. An edit prepares it later, unless an editor takes the edit.
  if (entry && repeats_a_key(steps_, keys())) {
    if (state.index && EntryIndex::needs_stored_form(step)) state.index->close(entry->value);
    if (has_query(step) && !state.editor) prepare_index(step, state);
  }
  if (step.action == TransactionStep::Action::edit || step.returns == TransactionStep::Returns::string_before) {
    if (edited_bytes_ > kMaxEditedBytes) return Errc::too_large;
    const std::string_view value = entry ? entry->value.view() : "";
    // An open editor has read the value already, and a further edit costs only its own size.
    edited_bytes_ += state.editor ? step.value.size() : value.size();
    if (state.index) edited_bytes_ += state.index->value_bytes();
    if (step.returns == Returns::string_before && Collection::in(value)) result.error = Errc::wrong_type;
  }
  const Returns returns = result.error || step.action == Action::edit ? Returns::nothing : step.returns;
  if ((returns == Returns::value_before || returns == Returns::string_before) && entry) result.value = entry->value;
  const bool holds = step.condition.holds(entry ? entry->version : 0, entry ? entry->value.view() : "");
  const std::optional<Errc> refusal = holds ? std::nullopt : refusal_of_condition(step, state);
  if (refusal && !step.skips) return *refusal;
  const std::uint64_t ends_at_ms = entry ? entry->expires_at_ms : 0;
  const std::uint64_t next_end_ms = expiry_after(step.ttl, now_ms, ends_at_ms);
  result.is_done = !refusal && !result.error;
  if (step.action == Action::expire) result.is_done &= entry && allows(step.only_if, ends_at_ms, next_end_ms);
  if (result.is_done && step.action != Action::read) {
    bool is_change = true;
    switch (step.action) {
      case Action::put:
        entry = StoredEntry{.value = Value(step.value), .expires_at_ms = expiry_of_put(step, next_end_ms)};
        break;
      case Action::erase:
        entry.reset();
        is_change = result.existed;
        break;
      case Action::add:
        if (const std::error_code error = add(step, entry, now_ms)) return error;
        break;
      case Action::expire:
        entry->expires_at_ms = next_end_ms;
        break;
      case Action::edit:
        is_change = edit(step, state, result, now_ms);
        break;
      case Action::read:
        break;
    }
    // An erase takes a version, too: a later put must be newer than the erase.
    const Version version = is_change ? next_version() : 0;
    if (is_change && entry) {
      entry->version = version;
      entry->copy_of = {};
    }
    state.is_changed |= is_change;
    if (is_change && state.events != nullptr) append_events(step, result.existed, entry.has_value(), *state.events);
    state.has_new_ttl |=
        step.ttl.kind() == Ttl::Kind::after && (step.action == Action::put || step.action == Action::expire);
  }
  if (result.error && !step.skips) return result.error;
  if (result.error && result.error == Errc::too_large && has_flag(step, kFailsIfFull)) return kValueIsFull;
  if (!entry && marks_ != nullptr && has_flag(step, kMarksAbsence) && !step.may_write())
    result.version = marks_->present_mark();
  if (!entry) return {};
  result.version = entry->version;
  result.ttl = ttl_at(now_ms, entry->expires_at_ms);
  if (result.ttl && step.action == Action::read && has_flag(step, kAbsoluteExpiry))
    result.ttl = std::min(std::chrono::milliseconds(entry->expires_at_ms), Ttl::kLongest);
  if (returns != Returns::value_after) return {};
  if (is_indexed(state)) {
    answer_indexed_query(step, state.index->collection(), result);  // any other read has closed the index
  } else if (has_query(step) && result.is_done && queried_bytes_ <= kMaxEditedBytes) {
    queried_bytes_ += answer_query(step.value, entry->value.view(), result);
  } else {
    result.value = entry->value;
  }
  return {};
}

std::uint64_t TransactionRun::expiry_of_put(const TransactionStep& step, std::uint64_t by_ttl_ms) noexcept {
  if (step.flags == 0) return by_ttl_ms;
  if (has_flag(step, kAbsoluteExpiry)) return expiry_after(step.ttl, 0, by_ttl_ms);
  const auto next = static_cast<std::size_t>(&step - steps_.data()) + 1;
  if (!has_flag(step, kExpiryOfNextKey) || next == steps_.size()) return by_ttl_ms;
  const std::optional<StoredEntry>& source = state_of_step(next).entry;
  return source ? source->expires_at_ms : by_ttl_ms;
}

/// Returns the next step with the key of `step`, or else the number of steps.
std::size_t TransactionRun::next_on_key(std::size_t step) {
  if (next_on_key_.empty()) {
    next_on_key_.resize(steps_.size());
    std::vector<std::uint32_t> later(keys().size(), static_cast<std::uint32_t>(steps_.size()));
    for (std::size_t i = steps_.size(); i-- > 0;)
      next_on_key_[i] = std::exchange(later[key_of_step(i)], static_cast<std::uint32_t>(i));
  }
  return next_on_key_[step];
}

/// Lets one editor do the following edits of the key, too, up to a step that needs the value itself. The further edits
/// are together no larger than the value, so that an editor that is closed early has cost little.
void TransactionRun::open_editor(std::size_t first_step) {
  KeyState& state = state_of_step(first_step);
  const std::optional<ValueType> type = CollectionEditor::type_for(steps_[first_step].value);
  if (!type || !state.entry || !repeats_a_key(steps_, keys())) return;
  std::vector<std::string_view> edits;
  std::size_t further_bytes = 0;
  for (std::size_t i = first_step; i < steps_.size(); i = next_on_key(i)) {
    const TransactionStep& step = steps_[i];
    const bool is_edit = step.action == Action::edit && CollectionEditor::type_for(step.value) == type;
    const bool keeps_value =
        (step.action == Action::expire || step.action == Action::read) && step.returns == Returns::nothing;
    const bool looks_at_value =
        step.condition.kind == Precondition::Kind::value || step.returns == Returns::string_before;
    if (i != first_step) further_bytes += step.value.size();
    if (i != first_step && (looks_at_value || (!is_edit && !keeps_value) || further_bytes > state.entry->value.size()))
      break;
    if (!is_edit) continue;
    edits.push_back(step.value);
    state.last_edit = i;
  }
  if (edits.size() < 2) return;
  state.editor = std::make_unique<CollectionEditor>(state.entry->value.view(), edits);
  if (!state.editor->has_right_type()) state.editor.reset();
}

void TransactionRun::close_editor(KeyState& state) {
  const std::unique_ptr<CollectionEditor> editor = std::move(state.editor);
  if (editor->is_changed() && state.entry) state.entry->value = Value(editor->value().value_or(""));
}

/// An editor or index that stays open keeps the new value, so the result lacks it.
EditResult TransactionRun::edit_value(const TransactionStep& step, KeyState& state) {
  if (!state.entry) return apply_edit(step.value, std::nullopt, max_value_bytes_);
  Value& value = state.entry->value;
  const auto number = static_cast<std::size_t>(&step - steps_.data());
  // After an editor that was closed early, its edits run one by one.
  if (!state.editor && !is_indexed(state) && number + 1 < steps_.size() && number >= state.last_edit)
    open_editor(number);
  if (state.editor) return state.editor->apply(step.value, max_value_bytes_);
  if (repeats_a_key(steps_, keys())) prepare_index(step, state);
  return state.index ? state.index->apply(step.value, value, max_value_bytes_)
                     : apply_edit(step.value, value.view(), max_value_bytes_);
}

/// Returns true if the entry has changed.
bool TransactionRun::edit(const TransactionStep& step, KeyState& state, StepResult& result, std::uint64_t now_ms) {
  std::optional<StoredEntry>& entry = state.entry;
  const std::size_t saved_bytes = is_indexed(state) ? bytes_saved_by_index(step.value, state.index->collection()) : 0;
  EditResult edited = edit_value(step, state);
  if (is_indexed(state)) edited_bytes_ -= saved_bytes;
  result.error = edited.error;
  result.is_done = !edited.error;
  if (edited.answer) result.value = Value(*std::move(edited.answer));
  if (!edited.is_change) return false;
  if (is_indexed(state) || (state.editor && state.editor->value_bytes() != 0)) return true;
  state.editor.reset();
  if (!edited.value) {
    entry.reset();
    return true;
  }
  if (!entry) {
    entry = StoredEntry{.expires_at_ms = expiry_after(step.ttl, now_ms, 0)};
    edited_bytes_ += edited.value->size();
  }
  entry->value = Value(*std::move(edited.value));
  return true;
}

std::error_code TransactionRun::add(const TransactionStep& step, std::optional<StoredEntry>& entry,
                                    std::uint64_t now_ms) {
  const auto sum = sum_of(entry ? std::optional(entry->value.view()) : std::nullopt, step.amount);
  if (!sum) return sum.error();
  if (!entry) entry = StoredEntry{.expires_at_ms = expiry_after(step.ttl, now_ms, 0)};
  entry->value = Value(std::to_string(*sum));
  return {};
}

std::span<const StorageChange> TransactionRun::changes() {
  changes_.clear();
  for (const KeyState& state : keys()) {
    if (!state.is_changed || state.is_watched) continue;
    only_change_ = change_to(state.key, state.entry);
    if (keys_.empty()) return {&only_change_, 1};
    changes_.push_back(only_change_);
  }
  if (!member_changes_) return changes_;
  for (const MemberChanges::Change& change : member_changes_->all()) {
    const KeyState& state = keys()[change.key];
    changes_.push_back(change_to(state.key, change.has_own_entry ? change.entry : state.entry));
    changes_.back().events = change.events;
  }
  return changes_;
}

}  // namespace dht::base
