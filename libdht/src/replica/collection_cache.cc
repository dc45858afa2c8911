#include "replica/collection_cache.h"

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

void CollectionCache::note_read(base::TransactionRun& run) {
  base::TransactionRun::KeyState& state = run.keys().front();
  if (budget_ == nullptr || !state.entry || state.entry->value.size() < kLeastCachedBytes ||
      !is_partial_read(run.steps()))
    return;
  StoredEntry& entry = *state.entry;
  auto found = items_.find(state.key);
  if (found == items_.end() || !found->second.index->is_open()) {
    const std::size_t own_bytes = kCachedItemBytes + state.key.size();
    // A read of another type closes the index.
    if (found != items_.end()) budget_->used_bytes -= std::exchange(found->second.counted_bytes, own_bytes) - own_bytes;
    if (budget_->used_bytes + own_bytes + entry.value.size() > budget_->limit_bytes) return;
    if (found == items_.end()) {
      const StoredEntry head{.version = entry.version, .copy_of = entry.copy_of, .expires_at_ms = entry.expires_at_ms};
      found = items_.emplace(state.key, Item{std::make_shared<base::EntryIndex>(), head}).first;
    }
    Item& item = found->second;
    item.index->prepare(run.steps().front(), entry.value);
    const std::uint64_t bytes = own_bytes + item.index->value_bytes() + item.index->overhead_bytes();
    budget_->used_bytes += bytes - std::exchange(item.counted_bytes, bytes);
  }
  state.index = found->second.index;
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
