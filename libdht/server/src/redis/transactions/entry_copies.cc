#include "redis/transactions/entry_copies.h"

#include <chrono>
#include <optional>
#include <utility>

#include "model/entry_index.h"
#include "model/transaction_run.h"
#include "redis/protocol/error_texts.h"

namespace dhtd::redis {

/// Opening or closing the index keeps the contents, so any object that shares the entry may do it.
struct EntryCopies::Entry {
  dht::StoredEntry stored;
  dht::base::EntryIndex index{};

  explicit Entry(dht::StoredEntry&& entry) noexcept : stored(std::move(entry)) {}
  static SharedEntry share(std::optional<dht::StoredEntry>&& entry) {
    return entry ? std::make_shared<Entry>(*std::move(entry)) : nullptr;
  }

  std::size_t value_bytes() const noexcept { return stored.value.size() + index.value_bytes(); }
  const dht::StoredEntry& encoded() {
    index.close(stored.value);
    return stored;
  }
};

/// An expiry that no command has set is kept, because the TTL that was read would lengthen it.
Step EntryCopies::Copy::storing_step(std::string_view key) const {
  if (!is_changed) return read_without_value(key);
  if (!entry) return borrowed::erase(key);
  dht::Ttl ttl;
  if (const auto left = dht::base::ttl_at(dht::base::kCopyTimeMs, entry->stored.expires_at_ms)) {
    const bool is_kept = !has_new_ttl && entry->stored.expires_at_ms == first_expiry_ms;
    ttl = is_kept ? dht::Ttl::keep() : std::clamp(*left, std::chrono::milliseconds(1), dht::Ttl::kLongest);
  }
  return has_new_value ? borrowed::put(key, entry->encoded().value.view(), {}, ttl) : borrowed::expire(key, ttl);
}

void EntryCopies::Copy::append_steps(std::string_view key, std::vector<Step>& steps) const {
  std::string_view unsent = events;
  if (is_changed && !entry && first_version == 0) {
    steps.emplace_back(borrowed::put(key, "")).events = unsent.substr(0, unsent.size() - 1);
    unsent.remove_prefix(unsent.size() - 1);
  }
  steps.emplace_back(storing_step(key)).events = unsent;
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
  begin_with(key, Entry::share(dht::base::copy_of_entry(std::move(read))));
}

bool EntryCopies::add_from(const EntryCopies& other, std::string_view key) {
  const auto found = other.copies_.find(key);
  begin_with(key, found != other.copies_.end() ? found->second.entry : nullptr);
  return found != other.copies_.end();
}

std::vector<dht::StepResult> EntryCopies::run(std::span<const Step> steps) {
  if (steps.empty()) return {};
  dht::base::TransactionRun transaction(steps);
  // A single step that fails changes nothing, so it needs a copy only to change a shared entry.
  Copy& first = copy_of(steps.front().key);
  const bool is_in_place = steps.size() == 1 && first.entry;
  SharedEntry unshared;
  if (is_in_place) {
    first.entry->index.prepare(steps.front(), first.entry->stored.value);
    if (first.entry.use_count() > 1 && steps.front().may_write()) unshared = std::make_shared<Entry>(*first.entry);
  }
  SharedEntry& target = unshared ? unshared : first.entry;
  if (is_in_place) transaction.set_entry(0, std::move(target->stored));
  if (is_in_place && target->index.is_open()) transaction.keys()[0].index = {target, &target->index};
  // Other scripts may commit this entry, so it must return even if an allocation fails.
  const auto give_back = [&transaction](dht::StoredEntry* entry) {
    if (auto& lent = transaction.keys()[0].entry) *entry = *std::move(lent);
  };
  std::unique_ptr<dht::StoredEntry, decltype(give_back)> loan(is_in_place ? &target->stored : nullptr, give_back);
  for (std::size_t i = 0; !is_in_place && i < transaction.keys().size(); ++i) {
    if (const auto& entry = (i == 0 ? first : copy_of(transaction.keys()[i].key)).entry)
      transaction.set_entry(i, entry->encoded());
  }
  std::vector<std::string> events(steps.size() > 1 ? transaction.keys().size() : 0);
  for (std::size_t i = 0; i < transaction.keys().size(); ++i)
    transaction.keys()[i].events = events.empty() ? &first.events : &events[i];
  // No command looks at versions, so any version will do.
  std::error_code error = transaction.run(dht::base::kCopyTimeMs, max_value_bytes_, [] { return dht::Version{1}; });
  if (error == dht::Errc::not_an_integer) {
    const auto& entry = transaction.keys()[transaction.key_of_step(transaction.result().failed_step.value_or(0))].entry;
    if (entry && dht::base::Collection::in(entry->value.view())) error = dht::Errc::wrong_type;
  }
  loan.reset();
  if (error) throw CommandError(error_text(error));
  for (auto& state : transaction.keys()) {
    if (!state.is_changed) continue;
    Copy& copy = steps.size() == 1 ? first : copy_of(state.key);
    set_entry(state.key, copy, is_in_place && state.entry ? std::move(target) : Entry::share(std::move(state.entry)));
    has_changes_ = copy.is_changed = true;
    if (!events.empty()) copy.events += *state.events;
    copy.has_new_value |= steps.size() > 1 || steps.front().action != Step::Action::expire;
    copy.has_new_ttl |= state.has_new_ttl;
    if (state.has_new_ttl || !copy.entry) copy.absolute_expiry.reset();
  }
  return std::move(transaction.result().steps);
}

std::size_t EntryCopies::merge(const EntryCopies& later) {
  std::size_t changed_bytes = 0;
  for (const auto& [key, its] : later.copies_) {
    const auto [at, is_new] = copies_.try_emplace(key, its);
    if (is_new) bytes_ += its.counted_bytes;
    if (!its.is_changed) continue;
    changed_bytes += its.counted_bytes + (its.entry ? its.entry->index.overhead_bytes() : 0);
    if (!is_new) {
      at->second.is_merged = at->second.is_changed;
      at->second.events += its.events;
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
    if (copy.is_merged) steps[first].flags = dht::base::kIsMerged;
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
