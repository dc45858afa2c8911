// WriteBatchBuilder: turns the changes of one `apply` into changes of RocksDB, and computes the new statistics of the
// partition.
//
// Exact statistics need the size of every value that is replaced, and the list of entries that expire needs its end.
// Both come from an earlier change of the same call, or from the partition.
//
// Thread rule: none of its own; each partition makes one batch at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <rocksdb/write_batch.h>

#include "layout.h"
#include "model/scan_order.h"

namespace dht::rocks {

/// What a write must know of the entry that it replaces.
struct ReplacedEntry {
  std::uint64_t value_bytes = 0;
  std::uint64_t expires_at_ms = 0;
  /// Damage hides whether the entry exists. The statistics then keep it, because they must never be too low.
  bool is_unreadable = false;
};

/// What a change finds on disk.
struct Replacement {
  std::optional<ReplacedEntry> before{};
  std::string operand{};  ///< if it is not empty, it is logged in place of the put
};

/// A key that was looked up or changed, and its entry, if there is one.
struct KnownEntry {
  std::string key{};
  std::optional<ReplacedEntry> entry{};
};

/// A change that waits, with its own copy of the key and the value.
struct OwnedChange {
  explicit OwnedChange(const StorageChange& of) : change(of), key(of.key), value(of.value) {}
  StorageChange view() const noexcept {
    StorageChange viewed = change;
    viewed.key = key;
    viewed.value = value;
    return viewed;
  }

  StorageChange change;  ///< its views are not valid any more: see `view`
  std::string key;
  std::string value;
  Replacement replaced{};  ///< looked up before the write
};

class WriteBatchBuilder {
 public:
  /// Sets `found` by the present entry of the key. Returns false if this entry cannot be read now.
  using Find = Function<bool(ScanCursor position, const StorageChange& change, Replacement& found)>;

  /// `changes` must outlive the builder.
  WriteBatchBuilder(StoredPartitionId partition, const StorageStatistics& statistics,
                    std::span<const StorageChange> changes)
      : partition_(partition), statistics_(statistics), changes_(changes) {}

  /// Finds the entries that the changes replace. Call this once, first. Returns false if `find` does.
  bool look_up(const base::ScanOrder& order, Find find);
  /// For entries that are in a staged file: `add_to` then adds only the keys of their expiries.
  void omit_entries() noexcept { omits_entries_ = true; }
  bool omits_entries() const noexcept { return omits_entries_; }
  void add_to(rocksdb::WriteBatch& batch) const;

  /// The place of a change's key in the scan order.
  ScanCursor position_of(std::size_t change) const noexcept { return targets_[change].position; }
  /// Empty if the change is no patch.
  std::string_view operand_of(std::size_t change) const noexcept { return targets_[change].found.operand; }
  /// The statistics that the partition has after the changes.
  const StorageStatistics& statistics() const noexcept { return statistics_; }
  /// The last key that is changed, with its new entry.
  std::optional<KnownEntry> known_after() const;
  std::span<const StorageChange> changes() const noexcept { return changes_; }
  /// By how much the changes raise the number of entries with an expiry.
  std::int64_t added_expiring() const noexcept { return added_expiring_; }
  /// The entries that whole values replace.
  const StorageStatistics& overwritten() const noexcept { return overwritten_; }

 private:
  struct Target {
    ScanCursor position = 0;
    Replacement found{};
  };

  const StoredPartitionId partition_;
  StorageStatistics overwritten_;
  StorageStatistics statistics_;
  const std::span<const StorageChange> changes_;
  std::vector<Target> targets_;  ///< one for each change
  std::int64_t added_expiring_ = 0;
  bool omits_entries_ = false;
};

}  // namespace dht::rocks
