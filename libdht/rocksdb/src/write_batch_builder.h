// WriteBatchBuilder: turns the changes of one `apply` into one write of RocksDB, with the new statistics of the
// partition.
//
// Exact statistics need the size of every value that is replaced, and the list of entries that expire needs its end.
// Both come from an earlier change of the same batch, from the partition's last lookup or change if that had the same
// key, or from the database.
//
// Thread rule: none of its own; each partition makes one batch at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>

#include <rocksdb/write_batch.h>

#include "base/scan_order.h"
#include "database.h"

namespace dht::rocks {

/// What a write must know of the entry that it replaces.
struct ReplacedEntry {
  std::uint64_t value_bytes = 0;
  std::uint64_t expires_at_ms = 0;
};

/// A key that was looked up or changed, and its entry, if there is one.
struct KnownEntry {
  std::string key{};
  std::optional<ReplacedEntry> entry{};
};

class WriteBatchBuilder {
 public:
  WriteBatchBuilder(Database& database, StoredPartitionId partition, const base::ScanOrder& order,
                    const StorageStatistics& statistics, std::optional<KnownEntry> known)
      : database_(database), partition_(partition), order_(order), statistics_(statistics), known_(std::move(known)) {}

  /// Fills the batch. Call this once. Returns Incomplete if a replaced entry cannot be read now (see
  /// `Database::read`). All other errors are already reported to the database's `StorageFailure`.
  rocksdb::Status make(std::span<const StorageChange> changes, std::string_view state, ReadScope reach);

  rocksdb::WriteBatch& batch() noexcept { return batch_; }
  /// The statistics that the partition has after the batch is written.
  const StorageStatistics& statistics() const noexcept { return statistics_; }
  /// The last key that the batch changes, with its new entry.
  std::optional<KnownEntry> known_after(std::span<const StorageChange> changes) const;
  /// The earliest end among the entries that the batch stores; `kNeverExpires` if none of them ends.
  std::uint64_t earliest_expiry_ms() const noexcept { return earliest_expiry_ms_; }

 private:
  rocksdb::Status add(const StorageChange& change, ReadScope reach);
  /// Sets `found` to the entry before the change.
  rocksdb::Status find(std::string_view key, std::string_view key_on_disk, ReadScope reach,
                       std::optional<ReplacedEntry>& found);

  Database& database_;
  const StoredPartitionId partition_;
  const base::ScanOrder& order_;
  StorageStatistics statistics_;
  std::optional<KnownEntry> known_;
  std::uint64_t earliest_expiry_ms_ = PartitionStorage::kNeverExpires;
  /// The keys that this batch has changed so far, and their new entries. The caller owns the keys.
  std::unordered_map<std::string_view, std::optional<ReplacedEntry>> made_;
  bool several_ = false;
  rocksdb::WriteBatch batch_;
};

}  // namespace dht::rocks
