// BlockingStorage: waits for each call of a storage with threads of its own, so that it can run on virtual time.
//
// Thread rule: as in dht/storage.h.
#pragma once

#include <future>
#include <memory>
#include <optional>
#include <utility>

#include <dht/storage_decorator.h>

namespace dht::testing {

class BlockingPartition final : public PartitionStorageDecorator {
 public:
  using PartitionStorageDecorator::PartitionStorageDecorator;

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler /*later*/) override {
    return await<StorageReadResult>(&PartitionStorage::get, key);
  }
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler /*later*/) override {
    return await<StorageReadResult>(&PartitionStorage::get_version, key);
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler /*later*/) override {
    return await<StorageWriteResult>(&PartitionStorage::apply, changes, state);
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler /*later*/) override {
    return await<StorageWriteResult>(&PartitionStorage::sync, purpose);
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler /*later*/) override {
    return await<StorageScanResult>(&PartitionStorage::scan, from, max_bytes);
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler /*later*/) override {
    return await<StorageScanResult>(&PartitionStorage::scan_expired, up_to_ms, most);
  }
  std::optional<StorageScanResult> scan_unread(ScanCursor from, std::size_t max_bytes,
                                               StorageScanHandler /*later*/) override {
    return await<StorageScanResult>(&PartitionStorage::scan_unread, from, max_bytes);
  }
  std::optional<StorageWriteResult> drop(StorageWriteHandler /*later*/) override {
    return await<StorageWriteResult>(&PartitionStorage::drop);
  }

 private:
  template <typename Result>
  Result await(auto call, auto... arguments) {
    const auto promise = std::make_shared<std::promise<Result>>();
    std::future<Result> later = promise->get_future();
    auto result = (inner().*call)(arguments..., [promise](Result late) { promise->set_value(std::move(late)); });
    return result ? std::move(*result) : later.get();
  }
};

class BlockingStorage final : public StorageDecorator {
 public:
  using StorageDecorator::open;
  using StorageDecorator::StorageDecorator;

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& partition, const PartitionOptions& options) override {
    return std::make_unique<BlockingPartition>(StorageDecorator::open(partition, options));
  }
};

}  // namespace dht::testing
