#include "partition/entry_cache.h"

#include <new>
#include <utility>
#include <vector>

#include "patches.h"

namespace dht::rocks {
namespace {

using storage::Record;

/// For a larger entry the look-up in RocksDB costs little beside the copying.
constexpr std::uint64_t kLargestEntryBytes = std::uint64_t{16} * 1024;
static_assert(kLargestEntryBytes < kLeastLoggedPatchBytes);
/// A cache takes at most this many even shares of the budget. So caches that fall idle leave room for the others.
constexpr std::uint64_t kMostShares = 4;
/// Bounds the work of one `put`.
constexpr unsigned kMostExamined = 256;

}  // namespace

EntryCache::EntryCache(EntryCacheBudget& budget, std::uint64_t scan_seed) noexcept
    : budget_(budget), order_(scan_seed) {
  ++budget_.caches;
}

EntryCache::~EntryCache() {
  clear();
  --budget_.caches;
}

void EntryCache::put(ScanCursor position, const Record::Contents& entry) noexcept try {
  if (storage::LeafSlot* slot = index_.find(position, entry.key); slot != nullptr && slot->record()->can_hold(entry))
    return slot->record()->overwrite(entry, position);
  erase(position, entry.key);
  const std::uint64_t bytes = entry.key.size() + entry.value.size();
  if (bytes > kLargestEntryBytes || !make_room(storage::memory_of_block(sizeof(Record) + bytes))) return;
  index_.insert(position, Record::make(entry, position));
  ++entries_;
  update_budget();
} catch (const std::bad_alloc&) {
  update_budget();
}

void EntryCache::erase(ScanCursor position, std::string_view key) noexcept {
  if (index_.erase(position, key) == nullptr) return;
  --entries_;
  update_budget();
}

void EntryCache::clear() noexcept {
  index_.clear();
  entries_ = 0;
  update_budget();
}

bool EntryCache::make_room(std::uint64_t bytes) {
  const std::uint64_t all_bytes = budget_.limit_bytes.load(std::memory_order_relaxed);
  const std::uint64_t share = all_bytes / budget_.caches.load(std::memory_order_relaxed);
  // Caches above their share leave an eighth of the budget to the others, and shrink if the others take it.
  const bool is_above_share = counted_bytes_ > share;
  if (bytes > share && !is_above_share) return false;
  const std::uint64_t limit_bytes = all_bytes - (is_above_share ? all_bytes / 8 : 0);
  const auto fits = [&](std::uint64_t most_bytes) {
    return budget_.used.bytes() + bytes <= most_bytes && counted_bytes_ + bytes <= kMostShares * share;
  };
  if (!fits(limit_bytes)) evict(is_above_share ? 2 * bytes : bytes);
  return fits(all_bytes);
}

void EntryCache::evict(std::uint64_t bytes) {
  std::vector<const Record*> unused;
  std::uint64_t unused_bytes = 0;
  unsigned examined = 0;
  Function<bool(const Record&)> examine = [&](const Record& record) {
    if (!record.take_read_mark()) {
      unused.push_back(&record);
      unused_bytes += record.memory_bytes();
    }
    return unused_bytes < bytes && ++examined < kMostExamined;
  };
  hand_ = index_.scan(hand_ == kScanEnd ? 0 : hand_, examine);
  for (const Record* record : unused)
    erase(index_.position_of(*record), record->key());
}

void EntryCache::update_budget() noexcept {
  const std::uint64_t bytes = index_.memory_bytes();
  budget_.used.change(std::exchange(counted_bytes_, bytes), bytes);
}

}  // namespace dht::rocks
