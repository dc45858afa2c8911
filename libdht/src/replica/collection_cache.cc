#include "replica/collection_cache.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "model/entry_index.h"
#include "model/indexed_edit.h"
#include "model/indexed_query.h"

namespace dht::replica {
namespace {

/// A smaller value is searched in a few microseconds.
constexpr std::size_t kLeastCachedBytes = 4096;
constexpr std::size_t kCachedItemBytes = 384;
/// One of so many reads goes to the storage, so that eviction and the list of large values see the entry in use.
constexpr std::uint32_t kReadsPerStorageRead = 32;

bool is_partial_read(std::span<const TransactionStep> steps) {
  const TransactionStep& step = steps.front();
  if (steps.size() != 1 || step.may_write() || base::EntryIndex::needs_stored_form(step)) return false;
  return step.action == TransactionStep::Action::edit ? base::indexed_type_for(step.value).has_value()
                                                      : base::has_indexed_query(step);
}

bool is_edit_of_one_key(const base::TransactionRun& run) {
  const auto is_indexed_edit = [](const TransactionStep& step) {
    return step.action == TransactionStep::Action::edit && base::indexed_type_for(step.value);
  };
  return run.keys().size() == 1 && std::ranges::any_of(run.steps(), is_indexed_edit);
}

}  // namespace

bool CollectionCache::fill(base::TransactionRun& run) {
  const auto found = items_.find(run.keys().front().key);
  if (found == items_.end() || !is_partial_read(run.steps())) return false;
  Item& item = found->second;
  if (item.reads++ % kReadsPerStorageRead == 0 || !item.index->is_open()) return false;
  run.set_entry(0, item.entry);
  run.keys().front().index = item.index;
  return true;
}

CollectionCache::Loan CollectionCache::note_read(base::TransactionRun& run) {
  base::TransactionRun::KeyState& state = run.keys().front();
  if (budget_ == nullptr || !state.entry || state.entry->value.size() < kLeastCachedBytes) return nullptr;
  if (!is_partial_read(run.steps())) return is_edit_of_one_key(run) ? lend(run) : nullptr;
  auto found = items_.find(state.key);
  if (found == items_.end() || !found->second.index->is_open()) {
    if (found != items_.end()) count_memory(found);  // a read of another type closes the index
    if (!has_room(state.key, state.entry->value.size())) return nullptr;
    if (found == items_.end()) found = add(state.key, *state.entry, std::make_shared<base::EntryIndex>());
    found->second.index->prepare(run.steps().front(), state.entry->value);
    count_memory(found);
  }
  state.index = found->second.index;
  return nullptr;
}

CollectionCache::Loan CollectionCache::lend(base::TransactionRun& run) {
  base::TransactionRun::KeyState& state = run.keys().front();
  Loan loan;
  if (const auto found = items_.find(state.key); found != items_.end()) {
    loan = found->second.index;
    erase(found);
  }
  if (!state.entry || !has_room(state.key, state.entry->value.size())) return nullptr;
  if (!loan) loan = std::make_shared<base::EntryIndex>();
  if (loan->is_open()) state.entry->value = {};
  if (run.steps().size() == 1) loan->prepare(run.steps().front(), state.entry->value);
  state.index = loan;
  return loan;
}

void CollectionCache::store_value(base::TransactionRun& run) {
  base::TransactionRun::KeyState& state = run.keys().front();
  if (run.steps().size() == 1 && state.is_changed && state.entry && state.index->is_open())
    state.entry->value = Value(state.index->collection().encode());
}

void CollectionCache::take_back(Loan loan, const base::TransactionRun& run) {
  const base::TransactionRun::KeyState& state = run.keys().front();
  if (!state.entry) return;
  const auto item = add(state.key, *state.entry, std::move(loan));
  item->second.reads = 1;
  count_memory(item);
}

CollectionCache::Items::iterator CollectionCache::add(std::string_view key, const StoredEntry& entry,
                                                      std::shared_ptr<base::EntryIndex> index) {
  const StoredEntry head{.version = entry.version, .copy_of = entry.copy_of, .expires_at_ms = entry.expires_at_ms};
  return items_.emplace(key, Item{std::move(index), head}).first;
}

void CollectionCache::count_memory(Items::iterator item) noexcept {
  const base::EntryIndex& index = *item->second.index;
  const std::uint64_t bytes = kCachedItemBytes + item->first.size() + index.value_bytes() + index.overhead_bytes();
  budget_->used_bytes += bytes - std::exchange(item->second.counted_bytes, bytes);
}

bool CollectionCache::has_room(std::string_view key, std::size_t value_bytes) const noexcept {
  return budget_->used_bytes + kCachedItemBytes + key.size() + value_bytes <= budget_->limit_bytes;
}

void CollectionCache::forget_keys(std::span<const StorageChange> changes) {
  for (const StorageChange& change : changes) {
    if (const auto found = items_.find(change.key); found != items_.end()) erase(found);
  }
}

void CollectionCache::clear() {
  while (!items_.empty())
    erase(items_.begin());
}

void CollectionCache::sweep() {
  for (auto item = items_.begin(); item != items_.end();)
    item = std::exchange(item->second.reads, 0) == 0 ? erase(item) : std::next(item);
}

CollectionCache::Items::iterator CollectionCache::erase(Items::iterator item) {
  budget_->used_bytes -= item->second.counted_bytes;
  return items_.erase(item);
}

}  // namespace dht::replica
