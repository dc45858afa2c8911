// StorageDecorator: a Storage that forwards every call to another one. Derive from it, and override only what differs.
// To see or change entries, override `open`, and wrap its result in a PartitionStorageDecorator.
//
// Thread rule: as for the inner storage.
#pragma once

#include <memory>
#include <utility>

#include <dht/storage.h>

namespace dht {

/// A decorator that changes keys or values must override each function that carries them: `get`, `get_version`,
/// `apply` and the three scans. The hints `expect` and `expect_chunk` may stay as they are. Only
/// `get_from_memory` is not forwarded, because it would bypass your `get`: override it to allow reads at backups.
/// Likewise `scan_filtered` calls your `scan`.
class PartitionStorageDecorator : public PartitionStorage {
 public:
  explicit PartitionStorageDecorator(std::unique_ptr<PartitionStorage> partition) noexcept
      : inner_(std::move(partition)) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return inner_->get(key, std::move(later));
  }
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override {
    return inner_->get_version(key, std::move(later));
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override {
    return PartitionStorage::get_from_memory(key);
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    return inner_->apply(changes, state, std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    return inner_->sync(purpose, std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return inner_->scan(from, max_bytes, std::move(later));
  }
  std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes, const ScanFilter& filter,
                                                 StorageScanHandler later) override {
    return PartitionStorage::scan_filtered(from, max_bytes, filter, std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return inner_->scan_expired(up_to_ms, most, std::move(later));
  }
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler later) override {
    return inner_->scan_unread(from, max_bytes, std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return inner_->next_expiry_ms(); }
  std::uint64_t expiring_entries() const override { return inner_->expiring_entries(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override { return inner_->drop(std::move(later)); }
  StorageStatistics statistics() const override { return inner_->statistics(); }
  bool is_durable() const noexcept override { return inner_->is_durable(); }
  std::string state() const override { return inner_->state(); }
  void expect(ExpectedKey& expected, unsigned step) const noexcept override { inner_->expect(expected, step); }
  bool expect_chunk() noexcept override { return inner_->expect_chunk(); }

 protected:
  PartitionStorage& inner() const noexcept { return *inner_; }
  /// Destroys the inner partition, so that no `later` runs any more. Call this in your destructor if a `later` uses
  /// your members, because they are destroyed before this base class. A `later` must not call `inner()`.
  void close_inner() noexcept { inner_.reset(); }

 private:
  std::unique_ptr<PartitionStorage> inner_;
};

class StorageDecorator : public Storage {
 public:
  /// `storage` must outlive this object.
  explicit StorageDecorator(Storage* storage) noexcept : inner_(storage) {}
  explicit StorageDecorator(std::unique_ptr<Storage> storage) noexcept
      : owned_(std::move(storage)), inner_(owned_.get()) {}

  using Storage::open;
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override {
    return inner_->open(partition, options);
  }
  std::uint64_t memory_bytes() const noexcept override { return inner_->memory_bytes(); }
  std::uint64_t cache_bytes() const noexcept override { return inner_->cache_bytes(); }
  std::uint32_t write_pressure() const noexcept override { return inner_->write_pressure(); }
  bool is_durable() const noexcept override { return inner_->is_durable(); }
  std::vector<StoredPartitionId> stored() const override { return inner_->stored(); }
  bool is_full() const noexcept override { return inner_->is_full(); }
  void on_failure(Function<void(std::string)> handler) override { inner_->on_failure(std::move(handler)); }
  /// The node calls only `raise_format_for`, so override that form.
  std::error_code raise_format() override { return inner_->raise_format(); }
  std::error_code raise_format_for(std::uint16_t protocol) override { return inner_->raise_format_for(protocol); }
  bool syncs_answers() const noexcept override { return inner_->syncs_answers(); }
  std::uint64_t free_disk_bytes() const noexcept override { return inner_->free_disk_bytes(); }
  std::uint64_t reserve_bytes() const noexcept override { return inner_->reserve_bytes(); }
  std::optional<DiskUsage> disk_usage() const noexcept override { return inner_->disk_usage(); }
  void scrub_files(std::uint64_t cursor, std::uint64_t bytes_per_s) override {
    inner_->scrub_files(cursor, bytes_per_s);
  }
  FileScrub file_scrub() const override { return inner_->file_scrub(); }
  std::string damage() const override { return inner_->damage(); }
  /// Also true if only the decorator skips syncs, because the inner storage cannot know that.
  bool may_have_lost_writes() const noexcept override {
    return inner_->may_have_lost_writes() || (!syncs_answers() && inner_->syncs_answers());
  }
  void note_copies_compared() override { inner_->note_copies_compared(); }
  bool stopped_uncleanly() const noexcept override { return inner_->stopped_uncleanly(); }
  ReplacementStatus replacement() const noexcept override { return inner_->replacement(); }
  void note_origin(const DataOrigin& origin) noexcept override { inner_->note_origin(origin); }
  void remove_old_files() noexcept override { inner_->remove_old_files(); }
  std::error_code request_set_aside() noexcept override { return inner_->request_set_aside(); }

 protected:
  Storage& inner() const noexcept { return *inner_; }

 private:
  std::unique_ptr<Storage> owned_;
  Storage* inner_;
};

}  // namespace dht
