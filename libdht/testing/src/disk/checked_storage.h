// SimulatedDisk::CheckedStorage runs a DiskStorage in a temporary directory, and compares it with a model of what it
// was given. Each call waits for its result, so no virtual time passes. A violation closes the storage for good.
//
// The model differs from the disk's partitions only after a crash, in which the two may lose different calls.
//
// Thread rule: one thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include <dht/testing/simulated_disk.h>

#include "disk_partition.h"

namespace dht::testing {

class SimulatedDisk::CheckedStorage {
 public:
  using Partitions = std::map<StoredPartitionId, std::unique_ptr<Partition>>;

  /// Without `options.open` the storage never opens.
  explicit CheckedStorage(DiskStorage options) : options_(std::move(options)) {}
  ~CheckedStorage() { wipe(); }

  /// Checks what the former process has left, and then makes the storage equal to `wanted`.
  void open(const Partitions& wanted);
  bool is_open() const noexcept { return storage_ != nullptr; }
  // Each of these three closes the storage.
  void close();
  void crash();
  void wipe();

  // Only while `is_open`.

  void open_partition(const StoredPartitionId& id, const PartitionOptions& options);
  void close_partition(const StoredPartitionId& id) { open_.erase(id); }
  void get(const StoredPartitionId& id, std::string_view key);
  void apply(const StoredPartitionId& id, std::span<const StorageChange> changes, std::string_view state);
  void drop(const StoredPartitionId& id);
  void sync(const StoredPartitionId& id, SyncPurpose purpose);
  /// A scan has several right results. The storage's result replaces `chunk` if it is one of them.
  void scan(const StoredPartitionId& id, ScanCursor from, std::size_t max_bytes, ScanChunk& chunk);
  void scan_expired(const StoredPartitionId& id, std::uint64_t up_to_ms, std::size_t most, ScanChunk& chunk);

 private:
  /// Takes an exception from `work` as a violation.
  template <typename Work>
  void attempt(std::string_view step, const Work& work);
  /// The same for work on an open partition and its model.
  template <typename Work>
  void attempt(std::string_view step, const StoredPartitionId& id, const Work& work);
  void check_recovery(const StoredPartitionId& id, bool is_stored);
  void make_equal(const StoredPartitionId& id, const Partition& wanted);
  static void check_summary(const PartitionStorage& partition, const Partition& model);

  DiskStorage options_;
  std::string directory_;  ///< empty while there is none
  std::map<StoredPartitionId, Partition> models_;
  std::unique_ptr<Storage> storage_;
  std::map<StoredPartitionId, std::unique_ptr<PartitionStorage>> open_;
};

}  // namespace dht::testing
