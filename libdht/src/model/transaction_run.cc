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
#include "model/key_events.h"
#include "model/patch.h"
#include "model/sequences/list.h"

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
  const bool may_write = step.may_write();
  state.may_write |= may_write;
  state.may_store |= step.action != Action::erase && may_write;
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

/// The limit for the `value` of a step.
std::size_t most_bytes_of_step(const TransactionStep& step, std::size_t max_value_bytes) noexcept {
  if (is_load(step)) return most_loaded_bytes(max_value_bytes);
  if (has_query(step)) return most_collection_bytes(max_value_bytes);
  if (step.action != Action::edit) return max_value_bytes;
  return (edits_collection(step.value) ? most_collection_bytes(max_value_bytes) : max_value_bytes) + kEditOverheadBytes;
}

std::size_t size_of_change(const TransactionRun::KeyState& state) noexcept {
  return state.is_changed ? state.key.size() + (state.entry ? state.entry->value.size() : 0) : 0;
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
    const bool is_value_too_large =
        step.value.size() > max_value_bytes && step.value.size() > most_bytes_of_step(step, max_value_bytes);
    if (is_value_too_large || step.condition.value.size() > kMaxValueBytes) return Errc::too_large;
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

void TransactionRun::reset() {
  for (KeyState& state : keys()) {
    state.entry.reset();
    state.version_before = 0;
    state.is_changed = state.has_new_ttl = state.is_watched = state.has_value_watch = false;
    state.tree = nullptr;
  }
  member_changes_.reset();
  trees_.reset();
  read_ = changed_ = {};
  edited_bytes_ = queried_bytes_ = 0;
  result_ = {};
}

OpenTrees& TransactionRun::trees() {
  if (!trees_) trees_ = std::make_unique<OpenTrees>(*paging_, max_value_bytes_);
  return *trees_;
}

std::error_code TransactionRun::run(std::uint64_t now_ms, std::size_t max_value_bytes, NextVersion next_version,
                                    const AbsenceMarks* marks, const Paging& paging) {
  max_value_bytes_ = max_value_bytes;
  marks_ = marks;
  paging_ = &paging;
  if (has_read_too_much()) return Errc::too_large;
  std::error_code error = run_steps(now_ms, next_version);
  if (!error) error = finish();
  if (!trees_) return error;
  const bool lacks_page = !paging.is_copy && trees_->has_gap();
  if (!lacks_page && !trees_->exceeds_limit()) return error;
  result_ = {.failed_step = trees_->exceeds_limit() ? std::nullopt : step_with_gap()};
  return trees_->exceeds_limit() ? Errc::too_large : Errc::corrupt;
}

std::optional<std::size_t> TransactionRun::step_with_gap() const noexcept {
  for (std::size_t i = 0; i < steps_.size(); ++i) {
    if (trees_->has_gap(steps_[i].key)) return i;
  }
  return std::nullopt;
}

inline std::error_code TransactionRun::run_steps(std::uint64_t now_ms, NextVersion& next_version) {
  result_.steps.resize(steps_.size());
  // The result travels in one message, and so do the changes.
  TransactionSize returned;
  // A peer may refuse a large reply to a read, but not one to a write, which would then break a full connection.
  const bool may_return_more = steps_.size() > 1 && only_reads(steps_);
  for (std::size_t i = 0; i < steps_.size(); ++i) {
    KeyState& state = state_of_step(i);
    if (state.entry && may_be_head(state.entry->version) && state.tree == nullptr && head_in(*state.entry))
      trees().open_head(state);
    std::error_code error = state.is_watched ? run_watched_step(i, now_ms, next_version)
                                             : run_step(steps_[i], state, result_.steps[i], now_ms, next_version);
    if (result_.steps[i].value) returned.add(result_.steps[i].value->size());
    if (may_return_more ? returned.exceeds_total() : returned.is_too_large()) error = Errc::too_large;
    if (!error) continue;
    // No single member is the cause if their changes together are too large.
    result_ = {.failed_step = changed_.is_too_large() ? std::nullopt : std::optional(i)};
    return error;
  }
  return {};
}

inline std::error_code TransactionRun::finish() {
  for (KeyState& state : keys()) {
    if (state.tree != nullptr && state.is_changed) trees_->finish(state);
    changed_.add(size_of_change(state));
  }
  // All pages count as one entry, so that the changes fit into a frame.
  if (trees_ && !paging_->is_copy) changed_.add(trees_->changed_bytes());
  if (!changed_.is_too_large()) return {};
  result_ = {};
  return Errc::too_large;
}

std::error_code TransactionRun::run_watched_step(std::size_t i, std::uint64_t now_ms, NextVersion& next_version) {
  const TransactionStep& step = steps_[i];
  if (has_flag(step, kIsMerged)) return kKeyIsWatched;
  KeyState& state = state_of_step(i);
  if (step.may_write() && member_changes_->must_keep(key_of_step(i), step.member)) {
    std::optional<StoredEntry> entry = state.entry;
    if (entry && state.tree != nullptr) entry->value = Value(trees_->stored_value(state));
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

inline bool TransactionRun::holds(const Precondition& condition, KeyState& state) {
  if (!state.entry) return condition.holds(0);
  if (state.tree != nullptr) {
    if (condition.kind == Precondition::Kind::value) return trees_->equals(state, condition.value);
    // An import that was broken off can be repeated with the same condition.
    if (condition.kind == Precondition::Kind::absent) return state.tree->is_incomplete();
  }
  return condition.holds(state.entry->version, state.entry->value.view());
}

/// The entry must exist.
inline std::error_code TransactionRun::return_value(KeyState& state, StepResult& result) {
  if (state.tree == nullptr) {
    result.value = state.entry.value().value;
    return {};
  }
  std::expected<std::string, Errc> flat = trees_->flat_form(state, repeats_a_key(steps_, keys()));
  if (!flat) return flat.error();
  result.value = Value(*std::move(flat));
  return {};
}

inline std::error_code TransactionRun::return_value_after(const TransactionStep& step, KeyState& state,
                                                          StepResult& result) {
  if (!has_query(step)) return return_value(state, result);
  if (state.tree == nullptr) {
    if (!result.is_done || queried_bytes_ > kMaxEditedBytes || step.value == kHeadQuery)
      return return_value(state, result);
    queried_bytes_ += answer_query(step.value, state.entry.value().value.view(), result);
    return {};
  }
  if (queried_bytes_ > kMaxEditedBytes)
    return state.tree->replaces_value() ? Errc::too_large : return_value(state, result);
  const std::expected<std::size_t, Errc> cost = result.is_done ? trees_->answer(step.value, state, result) : 0;
  queried_bytes_ += cost.value_or(0);
  return cost ? std::error_code() : cost.error();
}

std::error_code TransactionRun::run_step(const TransactionStep& step, KeyState& state, StepResult& result,
                                         std::uint64_t now_ms, NextVersion& next_version) {
  std::optional<StoredEntry>& entry = state.entry;
  result.existed = entry.has_value();
  // Opening a large flat collection costs as much as this many searches in it.
  constexpr std::size_t kSearchesBeforeOpening = 16;
  if (entry && state.tree == nullptr && entry->value.size() > paging_->flat_bytes && repeats_a_key(steps_, keys()) &&
      edited_bytes_ + queried_bytes_ > kSearchesBeforeOpening * entry->value.size())
    trees().open_flat(state);
  if (step.action == TransactionStep::Action::edit || step.returns == TransactionStep::Returns::string_before) {
    if (edited_bytes_ > kMaxEditedBytes) return Errc::too_large;
    const std::string_view value = entry ? entry->value.view() : "";
    edited_bytes_ += state.tree != nullptr ? step.value.size() : value.size();
    if (step.returns == Returns::string_before && (state.tree != nullptr || Collection::in(value)))
      result.error = Errc::wrong_type;
  }
  const Returns returns = result.error || step.action == Action::edit ? Returns::nothing : step.returns;
  if ((returns == Returns::value_before || returns == Returns::string_before) && entry) {
    if (const std::error_code error = return_value(state, result)) return error;
  }
  const std::optional<Errc> refusal = holds(step.condition, state) ? std::nullopt : refusal_of_condition(step, state);
  if (refusal && !step.skips) return *refusal;
  const std::uint64_t ends_at_ms = entry ? entry->expires_at_ms : 0;
  const std::uint64_t next_end_ms = expiry_after(step.ttl, now_ms, ends_at_ms);
  result.is_done = !refusal && !result.error;
  if (step.action == Action::expire) result.is_done &= entry && allows(step.only_if, ends_at_ms, next_end_ms);
  if (result.is_done && step.action != Action::read) {
    bool is_change = true;
    std::string_view edit_events;
    switch (step.action) {
      case Action::put:
        if (state.tree != nullptr) trees_->drop(state);
        entry = StoredEntry{.value = Value(step.value), .expires_at_ms = expiry_of_put(step, next_end_ms)};
        if (const auto refused = is_load(step) ? trees().load(state) : std::nullopt) return *refused;
        break;
      case Action::erase:
        if (state.tree != nullptr) trees_->drop(state);
        entry.reset();
        is_change = result.existed;
        break;
      case Action::add:
        if (state.tree != nullptr) return Errc::not_an_integer;
        if (const std::error_code error = add(step, entry, now_ms)) return error;
        break;
      case Action::expire:
        entry->expires_at_ms = next_end_ms;
        break;
      case Action::edit: {
        const Edited edited = edit_step(step, state, result, now_ms, next_version);
        is_change = edited.is_change;
        edit_events = edited.events;
        if (is_change && result.error) return result.error;
        if (!entry && has_flag(step, kTellsFormerTtl)) result.ttl = ttl_at(now_ms, ends_at_ms);
        break;
      }
      case Action::read:
        break;
    }
    // An erase takes a version, too: a later put must be newer than the erase.
    const Version version = is_change ? next_version(state.tree != nullptr && state.tree->replaces_value()) : 0;
    if (is_change && entry) {
      entry->version = version;
      entry->copy_of = {};
    }
    state.is_changed |= is_change;
    if (is_change && state.events != nullptr)
      append_events(step, edit_events, result.existed, entry.has_value(), *state.events);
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
  return returns == Returns::value_after ? return_value_after(step, state, result) : std::error_code();
}

std::uint64_t TransactionRun::expiry_of_put(const TransactionStep& step, std::uint64_t by_ttl_ms) noexcept {
  if (step.flags == 0) return by_ttl_ms;
  if (has_flag(step, kAbsoluteExpiry)) return expiry_after(step.ttl, 0, by_ttl_ms);
  const auto next = static_cast<std::size_t>(&step - steps_.data()) + 1;
  if (!has_flag(step, kExpiryOfNextKey) || next == steps_.size()) return by_ttl_ms;
  const std::optional<StoredEntry>& source = state_of_step(next).entry;
  return source ? source->expires_at_ms : by_ttl_ms;
}

inline TransactionRun::Edited TransactionRun::edit_step(const TransactionStep& step, KeyState& state,
                                                        StepResult& result, std::uint64_t now_ms,
                                                        NextVersion& next_version) {
  if (kind_of_edit(step.value) == kEditList) return edit_by_list(step, state, result, now_ms);
  if (!sequence_edited_by(step.value)) return edit(step.value, step.ttl, state, result, now_ms);
  // A member of release 0.8.0 would take a sequence for a string.
  if (!paging_->is_allowed && step.may_write()) return edit("", step.ttl, state, result, now_ms);
  if (pushes_popped(step)) {
    const auto place = static_cast<std::size_t>(&step - steps_.data());
    const std::string push = push_of_popped(step.value, place > 0 ? result_.steps[place - 1] : StepResult());
    return kind_of_edit(push) == kEditList ? Edited() : edit(push, step.ttl, state, result, now_ms);
  }
  const EditContext context{.now_ms = paging_->is_copy ? std::nullopt : std::optional(now_ms),
                            .new_id = is_edit(step.value, QueueEdit::push) ? next_version(false) : 0,
                            .waiting_reads = state.waiting_reads};
  return edit(step.value, step.ttl, state, result, now_ms, context);
}

TransactionRun::Edited TransactionRun::edit(std::string_view edit, const Ttl& ttl, KeyState& state, StepResult& result,
                                            std::uint64_t now_ms, const EditContext& context) {
  std::optional<StoredEntry>& entry = state.entry;
  const std::optional<std::string_view> value = entry ? std::optional(entry->value.view()) : std::nullopt;
  const std::size_t most_bytes = value.value_or("").size() + edit.size() + kEditOverheadBytes;
  const bool may_be_large = most_bytes > std::min(paging_->flat_bytes, max_value_bytes_) && edits_collection(edit);
  EditResult edited = state.tree != nullptr || may_be_large || kind_of_edit(edit) == kSlice
                          ? trees().edit(edit, state, repeats_a_key(steps_, keys()), context)
                          : apply_edit(edit, value, max_value_bytes_, context);
  result.error = edited.error;
  result.is_done = !edited.error;
  if (edited.answer) result.value = Value(*std::move(edited.answer));
  if (!edited.is_change) return {};
  if (!edited.value && state.tree == nullptr) {
    entry.reset();
    return {true, edited.events};
  }
  if (!entry) {
    entry = StoredEntry{.expires_at_ms = expiry_after(ttl, now_ms, 0)};
    edited_bytes_ += edited.value ? edited.value->size() : edit.size();
  }
  if (edited.value) entry->value = Value(*std::move(edited.value));
  return {true, edited.events};
}

/// Ends at the first edit that fails.
TransactionRun::Edited TransactionRun::edit_by_list(const TransactionStep& step, KeyState& state, StepResult& result,
                                                    std::uint64_t now_ms) {
  bool is_change = false;
  for (std::string_view edits = step.value.substr(1); !edits.empty() && !result.error;) {
    const std::string_view next = take_item(edits).value_or("");
    const bool is_known = type_edited_by(next) && (paging_->is_allowed || !sequence_edited_by(next));
    is_change |= edit(is_known ? next : "", step.ttl, state, result, now_ms).is_change;
    edited_bytes_ += state.tree == nullptr && state.entry ? state.entry->value.size() : 0;
    if (edited_bytes_ > kMaxEditedBytes) result.error = Errc::too_large;
  }
  result.value.reset();
  return {is_change};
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
    if (keys_.empty() && !trees_) return {&only_change_, 1};
    changes_.push_back(only_change_);
  }
  for (const MemberChanges::Change& change :
       member_changes_ ? member_changes_->all() : std::span<const MemberChanges::Change>()) {
    const KeyState& state = keys()[change.key];
    changes_.push_back(change_to(state.key, change.has_own_entry ? change.entry : state.entry));
    changes_.back().events = change.events;
  }
  if (trees_) trees_->append_changes(changes_);
  return changes_;
}

}  // namespace dht::base
