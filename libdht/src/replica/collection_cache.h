// CollectionCache: keeps the large hashes, sets and sorted sets of one primary decoded, while clients read or edit
// parts of them again and again. Each change of a key must pass `forget`. A transaction that edits borrows the decoded
// collection, so after a failure the cache does not have it.
//
// A full budget evicts nothing, because decoding costs several searches. `sweep` frees what is no longer read.
//
// Thread rule: guarded by the replica's lock. The budget may be used from any thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include <dht/storage.h>

#include "model/transaction_run.h"

namespace dht::replica {

/// What the primaries on one node share.
struct CollectionBudget {
  const std::uint64_t limit_bytes;
  std::atomic<std::uint64_t> used_bytes = 0;
};

class CollectionCache {
 public:
  /// Null unless a run has borrowed the index of its only key.
  using Loan = std::shared_ptr<base::EntryIndex>;

  /// Without a budget nothing is kept.
  explicit CollectionCache(CollectionBudget* budget) noexcept : budget_(budget) {}
  ~CollectionCache() { clear(); }
  CollectionCache(const CollectionCache&) = delete;
  CollectionCache& operator=(const CollectionCache&) = delete;

  /// Gives `run` its entry, if it has one step that a decoded collection can answer. Otherwise returns false.
  bool fill(base::TransactionRun& run);
  /// Call this before a run whose entries come from the storage.
  Loan note_read(base::TransactionRun& run);
  /// Call this after a run with a loan. It gives a changed entry its value.
  static void store_value(base::TransactionRun& run);
  /// Call this if the run has changed nothing, or after its change has passed `forget`.
  void take_back(Loan loan, const base::TransactionRun& run);

  void forget(std::span<const StorageChange> changes) {
    if (!items_.empty()) forget_keys(changes);
  }
  void clear();
  /// Drops the collections that were not read since the last call.
  void sweep();

 private:
  struct Item {
    std::shared_ptr<base::EntryIndex> index{};  ///< opens itself after some reads
    StoredEntry entry{};                        ///< without the value
    std::uint64_t counted_bytes = 0;
    std::uint32_t reads = 0;  ///< since the last sweep
  };
  using Items = std::map<std::string, Item, std::less<>>;

  Items::iterator add(std::string_view key, const StoredEntry& entry, std::shared_ptr<base::EntryIndex> index);
  void count_memory(Items::iterator item) noexcept;
  bool has_room(std::string_view key, std::size_t value_bytes) const noexcept;
  Loan lend(base::TransactionRun& run);
  void forget_keys(std::span<const StorageChange> changes);
  Items::iterator erase(Items::iterator item);

  CollectionBudget* const budget_;
  Items items_;
};

}  // namespace dht::replica
