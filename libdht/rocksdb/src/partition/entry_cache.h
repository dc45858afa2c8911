// EntryCache: some entries of one partition, in the index of the memory storage. It serves reads, and the look-up
// before a write. The owner must pass every change of the partition to `put`, `erase` or `clear`.
//
// The caches of a storage share an EntryCacheBudget. A cache evicts only its own entries, so it needs no lock. It
// evicts by the CLOCK algorithm: an entry stays if it was used since the hand passed it last.
//
// Thread rule: one call at a time. The budget may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <string_view>

#include <dht/storage.h>

#include "storage/index.h"
#include "storage/key_hash.h"
#include "storage/memory_total.h"

namespace dht::rocks {

struct EntryCacheBudget {
  std::atomic<std::uint64_t> limit_bytes = 0;
  std::atomic<std::uint64_t> caches = 0;
  storage::MemoryTotal used{};
};

class EntryCache {
 public:
  /// `budget` must outlive the cache.
  EntryCache(EntryCacheBudget& budget, std::uint64_t scan_seed) noexcept;
  ~EntryCache();
  EntryCache(const EntryCache&) = delete;
  EntryCache& operator=(const EntryCache&) = delete;

  // `position` is the place of the key in the scan order.

  /// Returns null if the key is not cached. The result is valid until the next change.
  const storage::Record* find(ScanCursor position, std::string_view key) const noexcept {
    const storage::LeafSlot* slot = index_.find(position, key);
    if (slot == nullptr) return nullptr;
    slot->record()->mark_read();
    return slot->record();
  }
  /// Caches the entry if there is room. In any case the key's former entry is gone afterwards.
  void put(ScanCursor position, const storage::Record::Contents& entry) noexcept;
  void erase(ScanCursor position, std::string_view key) noexcept;
  void clear() noexcept;

  const storage::Index& index() const noexcept { return index_; }
  std::uint64_t entries() const noexcept { return entries_; }
  void expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept { index_.expect(expected, step); }

 private:
  bool make_room(std::uint64_t bytes);
  void evict(std::uint64_t bytes);
  void update_budget() noexcept;

  EntryCacheBudget& budget_;
  const storage::KeyPosition order_;
  storage::Index index_{order_};
  std::uint64_t entries_ = 0;
  std::uint64_t counted_bytes_ = 0;  ///< this cache's part of `budget_.used`
  ScanCursor hand_ = 0;
};

}  // namespace dht::rocks
