#include "redis/transactions/entry_copies.h"

#include <chrono>
#include <optional>
#include <utility>

#include "redis/protocol/error_texts.h"
#include "redis/transactions/full_collection.h"

namespace dhtd::redis {

struct EntryCopies::Entry {
  dht::StoredEntry stored;
  dht::base::TreeCopy pages{};
  std::string flat{};  ///< empty until `whole_value` is called for a tree

  std::size_t value_bytes() const noexcept { return stored.value.size() + pages.changed_bytes(); }
  bool is_stored_tree() const noexcept { return pages.is_stored_tree(stored); }
  /// Not for a stored tree, so all pages are here.
  std::string_view whole_value(std::string_view key) {
    const std::optional<dht::base::Head> head = dht::base::head_in(stored);
    if (!head) return stored.value.view();
    dht::base::CopiedPages store([this](std::string_view) { return &pages; });
    if (flat.empty()) flat = dht::base::read_flat_form(key, *head, stored.version, store).value();
    return flat;
  }
};

/// An expiry that no command has set is kept, because the TTL that was read would lengthen it.
dht::Ttl EntryCopies::Copy::ttl() const {
  const auto left = dht::base::ttl_at(dht::base::kCopyTimeMs, entry->stored.expires_at_ms);
  if (!left) return {};
  const bool is_kept = !has_new_ttl && entry->stored.expires_at_ms == first_expiry_ms;
  return is_kept ? dht::Ttl::keep() : std::clamp(*left, std::chrono::milliseconds(1), dht::Ttl::kLongest);
}

Step EntryCopies::Copy::storing_step(std::string_view key) const {
  if (!is_changed) return read_without_value(key);
  if (!entry) return borrowed::erase(key);
  if (entry->is_stored_tree() && !edits.empty()) return {.action = Step::Action::edit, .key = key, .value = edits};
  if (!has_new_value || entry->is_stored_tree()) return borrowed::expire(key, ttl());
  const bool is_tree = dht::base::may_be_head(entry->stored.version);
  Step put = borrowed::put(key, entry->whole_value(key), {}, ttl());
  if (is_tree) put.flags = dht::base::kIsLoad;
  return put;
}

void EntryCopies::Copy::append_steps(std::string_view key, std::vector<Step>& steps) const {
  Step last = storing_step(key);
  std::optional<Step> first;
  if (is_changed && !entry && first_version == 0) first = borrowed::put(key, "");
  if (last.action == Step::Action::edit && (has_new_ttl || entry->stored.expires_at_ms != first_expiry_ms))
    first = std::exchange(last, borrowed::expire(key, ttl()));
  last.events = events;
  if (first) {
    first->events = last.events.substr(0, events.size() - 1);
    last.events.remove_prefix(events.size() - 1);
    steps.push_back(*first);
  }
  steps.push_back(last);
}

void EntryCopies::Copy::add_edit(std::string_view edit) {
  if (edits.empty()) edits += static_cast<char>(dht::base::kEditList);
  dht::base::append_item(edits, edit);
}

void EntryCopies::Copy::take_question(std::string_view key, std::vector<Step>& steps) const {
  if (entry && entry->pages.lacks_pages()) steps.push_back(entry->pages.take_question(key));
}

EntryCopies::Copy& EntryCopies::copy_of(std::string_view key) {
  const auto found = copies_.lower_bound(key);
  return found != copies_.end() && found->first == key ? found->second
                                                       : copies_.emplace_hint(found, key, Copy())->second;
}

void EntryCopies::set_entry(std::string_view key, Copy& copy, SharedEntry entry) noexcept {
  const std::size_t bytes = key.size() + (entry ? entry->value_bytes() : 0);
  bytes_ += bytes - std::exchange(copy.counted_bytes, bytes);
  copy.entry = std::move(entry);
}

void EntryCopies::begin_with(std::string_view key, SharedEntry entry) {
  Copy& copy = copy_of(key);
  copy.first_version = entry ? entry->stored.version : 0;
  copy.first_expiry_ms = entry ? entry->stored.expires_at_ms : 0;
  copy.is_added = true;
  set_entry(key, copy, std::move(entry));
}

void EntryCopies::add(std::string_view key, dht::StepResult&& read) {
  std::optional<dht::StoredEntry> stored = dht::base::copy_of_entry(std::move(read));
  SharedEntry entry = stored ? std::make_shared<Entry>(*std::move(stored)) : nullptr;
  if (entry) entry->pages = dht::base::TreeCopy(entry->stored);
  begin_with(key, std::move(entry));
}

bool EntryCopies::add_from(const EntryCopies& other, std::string_view key) {
  const auto found = other.copies_.find(key);
  begin_with(key, found != other.copies_.end() ? found->second.entry : nullptr);
  return found != other.copies_.end();
}

std::error_code EntryCopies::run_steps(dht::base::TransactionRun& transaction, Fetch* fetch) {
  const auto pages_of = [this](std::string_view key) {
    const SharedEntry& entry = copy_of(key).entry;
    return entry ? &entry->pages : nullptr;
  };
  dht::base::CopiedPages pages(pages_of, fetch);
  // No command looks at versions, so any version will do.
  const auto version = [](bool is_for_head) { return dht::base::version_from(1, is_for_head); };
  const std::error_code error = transaction.run(dht::base::kCopyTimeMs, rules_.max_value_bytes, version, nullptr,
                                                {.is_allowed = rules_.has_trees, .is_copy = true, .store = &pages});
  if (error != dht::Errc::not_an_integer) return error;
  const dht::base::KeyState& state =
      transaction.keys()[transaction.key_of_step(transaction.result().failed_step.value_or(0))];
  const bool is_collection =
      state.tree != nullptr || (state.entry && dht::base::Collection::in(state.entry->value.view()));
  return is_collection ? dht::Errc::wrong_type : error;
}

/// A single step that fails changes nothing, so it needs a copy only to change a shared entry.
std::error_code EntryCopies::run_in_place(dht::base::TransactionRun& transaction, Copy& copy, SharedEntry& target) {
  const bool must_copy = copy.entry.use_count() > 1 && transaction.steps().front().may_write();
  target = must_copy ? std::make_shared<Entry>(copy.entry->stored) : copy.entry;
  transaction.set_entry(0, std::move(target->stored));
  // Other scripts may commit this entry, so it must return even if an allocation fails.
  const auto give_back = [&transaction](dht::StoredEntry* entry) {
    if (auto& lent = transaction.keys()[0].entry) *entry = *std::move(lent);
  };
  const std::unique_ptr<dht::StoredEntry, decltype(give_back)> loan(&target->stored, give_back);
  return run_steps(transaction);
}

std::vector<dht::StepResult> EntryCopies::run(std::span<const Step> steps, Fetch* fetch) {
  if (steps.empty()) return {};
  dht::base::TransactionRun transaction(steps);
  const std::span<dht::base::KeyState> keys = transaction.keys();
  Copy& first = copy_of(steps.front().key);
  const bool is_in_place = steps.size() == 1 && first.entry && !dht::base::may_be_head(first.entry->stored.version) &&
                           !dht::base::is_load(steps.front());
  std::vector<std::string> events(is_in_place ? 0 : keys.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    keys[i].events = is_in_place ? &first.events : &events[i];
    if (is_in_place) continue;
    if (const SharedEntry& entry = (i == 0 ? first : copy_of(keys[i].key)).entry)
      transaction.set_entry(i, entry->stored);
  }
  SharedEntry target;
  const std::error_code error = is_in_place ? run_in_place(transaction, first, target) : run_steps(transaction, fetch);
  if (error && error == dht::Errc::too_large) refuse(transaction);
  if (transaction.has_gap()) note_gap();
  if (error) throw CommandError(error_text(error));
  const std::span<const dht::StorageChange> changes =
      transaction.changed_page_bytes() != 0 ? transaction.changes() : std::span<const dht::StorageChange>();
  for (dht::base::KeyState& state : keys) {
    if (!state.is_changed) continue;
    Copy& copy = steps.size() == 1 ? first : copy_of(state.key);
    if (!is_in_place) copy.events += *state.events;
    copy.has_new_value |= steps.size() > 1 || steps.front().action != Step::Action::expire;
    take_change(state, copy, std::move(target), changes);
  }
  note_edits(transaction);
  return std::move(transaction.result().steps);
}

void EntryCopies::refuse(dht::base::TransactionRun& transaction) {
  const std::optional<std::size_t> failed = transaction.result().failed_step;
  if (failed && transaction.steps()[*failed].may_write()) throw RefusedEntry(full_collection_text(rules_.is_full_oom));
  throw LimitExceeded(error_text(dht::Errc::too_large));
}

/// A gap for which no page can be fetched is a fault of the stored tree.
void EntryCopies::note_gap() {
  const auto lacks_pages = [](const auto& item) { return item.second.entry && item.second.entry->pages.lacks_pages(); };
  if (guesses_ == 0 && std::ranges::none_of(copies_, lacks_pages)) throw CommandError(error_text(dht::Errc::corrupt));
  if (gaps_ == Gaps::stop) throw MissingPages();
  ++guesses_;
}

/// `entry` is null unless it has got the change already.
void EntryCopies::take_change(dht::base::KeyState& state, Copy& copy, SharedEntry entry,
                              std::span<const dht::StorageChange> changes) {
  if (!state.entry) {
    entry.reset();
  } else if (!entry) {
    entry = std::make_shared<Entry>(*std::move(state.entry));
    if (copy.entry && dht::base::may_be_head(entry->stored.version))
      entry->pages = copy.entry.use_count() == 1 ? std::move(copy.entry->pages) : copy.entry->pages;
  }
  if (entry && !changes.empty())
    dht::base::CopiedPages([&](std::string_view owner) {
      return owner == state.key ? &entry->pages : nullptr;
    }).apply(changes);
  set_entry(state.key, copy, std::move(entry));
  has_changes_ = copy.is_changed = true;
  copy.has_new_ttl |= state.has_new_ttl;
  if (state.has_new_ttl || !copy.entry) copy.absolute_expiry.reset();
}

void EntryCopies::note_edits(dht::base::TransactionRun& transaction) {
  for (std::size_t i = 0; i < transaction.steps().size(); ++i) {
    const Step& step = transaction.steps()[i];
    const dht::StepResult& result = transaction.result().steps[i];
    const dht::base::KeyState& state = transaction.keys()[transaction.key_of_step(i)];
    if (state.tree == nullptr || !state.is_changed || step.action != Step::Action::edit || !result.is_done) continue;
    Copy& copy = copy_of(step.key);
    if (!step.may_write() || !copy.entry->is_stored_tree()) continue;
    const std::optional<std::string> repeatable = dht::base::repeatable_edit(step.value, value_of(result));
    copy.add_edit(repeatable ? *repeatable : step.value);
  }
}

void EntryCopies::take_questions(std::vector<Step>& steps) {
  for (const auto& [key, copy] : copies_)
    copy.take_question(key, steps);
}

void EntryCopies::take_question(std::string_view key, std::vector<Step>& steps) {
  copy_of(key).take_question(key, steps);
}

bool EntryCopies::add_pages(const Step& question, const dht::StepResult& answer) {
  return copy_of(question.key).entry->pages.take_pages(question, answer);
}

std::size_t EntryCopies::merge(const EntryCopies& later) {
  std::size_t changed_bytes = 0;
  for (const auto& [key, its] : later.copies_) {
    const auto [at, is_new] = copies_.try_emplace(key, its);
    if (is_new) bytes_ += its.counted_bytes;
    if (!its.is_changed) continue;
    changed_bytes += its.counted_bytes + its.edits.size();
    if (!is_new) {
      at->second.is_merged = at->second.is_changed;
      at->second.events += its.events;
      at->second.edits += std::string_view(its.edits).substr(at->second.edits.empty() || its.edits.empty() ? 0 : 1);
    }
    set_entry(key, at->second, its.entry);
    has_changes_ = at->second.is_changed = true;
    at->second.has_new_value |= its.has_new_value;
    at->second.has_new_ttl |= its.has_new_ttl;
    if (its.has_new_ttl || !its.entry) at->second.absolute_expiry.reset();
  }
  return changed_bytes;
}

std::optional<std::chrono::milliseconds> EntryCopies::absolute_expiry(std::string_view key) const {
  const auto found = copies_.find(key);
  return found != copies_.end() ? found->second.absolute_expiry : std::nullopt;
}

void EntryCopies::set_absolute_expiry(std::string_view key, std::optional<std::chrono::milliseconds> expiry) {
  copy_of(key).absolute_expiry = expiry;
}

bool EntryCopies::only_replaces_expiries() const noexcept {
  return std::ranges::all_of(copies_, [](const auto& item) {
    const Copy& copy = item.second;
    if (!copy.is_changed) return true;
    return !copy.has_new_value && copy.first_expiry_ms != 0 && copy.entry && copy.entry->stored.expires_at_ms != 0;
  });
}

bool EntryCopies::is_too_large() const noexcept {
  if (bytes_ <= dht::kMaxTransactionBytes) return false;
  dht::base::TransactionSize size;
  for (const auto& [key, copy] : copies_)
    size.add(copy.counted_bytes);
  return size.is_too_large();
}

std::vector<Step> EntryCopies::changing_steps() const {
  std::vector<Step> steps;
  for (const auto& [key, copy] : copies_) {
    if (copy.is_changed) copy.append_steps(key, steps);
  }
  return steps;
}

std::vector<Step> EntryCopies::guarded_steps() const {
  std::vector<Step> steps;
  steps.reserve(copies_.size());
  for (const auto& [key, copy] : copies_) {
    const std::size_t first = steps.size();
    copy.append_steps(key, steps);
    steps[first].condition = dht::Precondition::matches(copy.first_version);
    if (copy.is_merged) steps[first].flags |= dht::base::kIsMerged;
  }
  return steps;
}

void EntryCopies::reduce_to_guards(std::vector<Step>& steps) {
  for (auto& [key, copy] : copies_) {
    copy.entry.reset();
    if (copy.is_added) steps.push_back({.key = key, .condition = dht::Precondition::matches(copy.first_version)});
  }
}

}  // namespace dhtd::redis
