// MemoryPartition: the entries of one partition, in memory. Every call completes inline.
//
// An empty MemoryPartition has 72 bytes and holds no other memory. If memory runs out, a call returns
// `std::errc::not_enough_memory` and nothing has changed.
//
// Thread rule: as for every PartitionStorage, one call at a time.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string_view>

#include <dht/storage.h>

#include "storage/batch.h"
#include "storage/expiry_tree.h"
#include "storage/index.h"
#include "storage/key_hash.h"
#include "storage/memory_total.h"
#include "storage/moved_records.h"

namespace dht::storage {

class MemoryPartition : public PartitionStorage {
 public:
  /// `hash` and `total` must outlive the partition. The partition adds its memory to `total`, which may be null.
  explicit MemoryPartition(const PositionHash& hash, MemoryTotal* total = nullptr) noexcept
      : index_(hash), total_(total) {}
  ~MemoryPartition() override { clear(); }

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override;
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override;
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override;
  /// Fails with Errc::too_large if a key or value is too long for a record, and with Errc::invalid_argument for a put
  /// of version zero. A single put reuses the old record's block if the size fits.
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view,
                                          StorageWriteHandler) override;
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override;
  std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes, const ScanFilter& filter,
                                                 StorageScanHandler later) override;
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override;
  std::uint64_t next_expiry_ms() const noexcept override { return expiring_.first_ms(); }
  std::uint64_t expiring_entries() const override { return statistics_.expiring; }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override;
  StorageStatistics statistics() const override { return {statistics_.entries, statistics_.bytes}; }
  void expect(ExpectedKey& expected, unsigned step) const noexcept override { index_.expect(expected, step); }

 protected:
  /// Returns the record of `key`, or null. It is valid until the next change.
  const Record* find(std::string_view key) const noexcept;
  static std::optional<StorageReadResult> read(const Record* record) noexcept;
  /// Copies an entry into a new block, and returns the old one.
  Record::Owner move_record(const Record& record);
  const Index& index() const noexcept { return index_; }

 private:
  class MemoryMeter;

  void clear() noexcept;
  void put(const StorageChange& change);
  void erase(const StorageChange& change) noexcept;

  Index index_;
  ExpiryTree expiring_;
  MemoryTotal* total_;
  PartitionCounts statistics_;
};

/// A partition of a cluster that evicts: `get` and `apply` count the uses of entries. This is a class of its own, so
/// that other clusters pay neither time nor memory for the marks.
class ReadMarkingPartition final : public MemoryPartition {
 public:
  /// The arguments must outlive the partition.
  ReadMarkingPartition(const KeyPosition& hash, MemoryTotal* total, MovedRecords& moved)
      : MemoryPartition(hash, total), moved_(moved) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override;
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override;
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler later) override;

 private:
  MovedRecords& moved_;
};

}  // namespace dht::storage
