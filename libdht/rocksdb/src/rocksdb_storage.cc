#include "rocksdb_storage.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"

namespace dht::rocks {
namespace {

StorageStatistics sum_of(const std::map<StoredPartitionId, StoredPartitionState>& partitions) {
  StorageStatistics sum;
  for (const auto& [name, record] : partitions)
    sum += record.statistics;
  return sum;
}

}  // namespace

class RocksdbStorage::Partition final : public PartitionStorage {
 public:
  Partition(RocksdbStorage& owner, StoredPartitionId name, const PartitionOptions& options, StoredPartitionState record)
      : owner_(owner),
        name_(name),
        core_(std::make_shared<DurablePartition>(owner.engine_, name, options, std::move(record))) {}
  ~Partition() override { owner_.close(name_, core_->close()); }

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return core_->read(key, true, std::move(later));
  }
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override {
    return core_->read(key, false, std::move(later));
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    return core_->apply(changes, state, std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    return core_->sync(purpose, std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return core_->scan(from, max_bytes, std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return core_->scan_expired(up_to_ms, most, std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return core_->next_expiry_ms(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override { return core_->drop(std::move(later)); }
  StorageStatistics statistics() const override { return core_->statistics(); }

  bool is_durable() const noexcept override { return true; }
  std::string state() const override { return core_->state(); }

 private:
  RocksdbStorage& owner_;
  const StoredPartitionId name_;
  /// Shared with unfinished calls on the storage's threads.
  const std::shared_ptr<DurablePartition> core_;
};

RocksdbStorage::RocksdbStorage(const RocksdbOptions& options, const Tuning& tuning)
    : database_(options, tuning),
      closed_(database_.read_partitions()),
      reclaimer_(database_, tuning.reclaim, sum_of(closed_)),
      syncer_(database_),
      writer_(1),
      readers_(std::max(1U, options.read_threads)),
      scanners_(std::max(1U, options.read_threads)),
      watcher_(1),
      engine_{database_, reclaimer_, syncer_, writer_, readers_, scanners_} {
  for (const auto& [name, record] : closed_)
    stored_.push_back(name);
  watcher_.submit([this, each = tuning.check_space_each] { watch_disk_and_memory(each); });
  database_.wait_for_descriptors(true);
}

RocksdbStorage::~RocksdbStorage() {
  DHT_ASSERT(open_.empty());
  on_failure(nullptr);
  database_.wait_for_descriptors(false);
}

std::unique_ptr<PartitionStorage> RocksdbStorage::open(const StoredPartitionId& name, const PartitionOptions& options) {
  StoredPartitionState record;
  {
    const std::lock_guard lock(mutex_);
    const bool is_new = open_.insert(name).second;
    DHT_ASSERT(is_new);
    if (auto known = closed_.extract(name)) record = std::move(known.mapped());
  }
  return std::make_unique<Partition>(*this, name, options, std::move(record));
}

void RocksdbStorage::close(StoredPartitionId name, StoredPartitionState record) {
  const std::lock_guard lock(mutex_);
  open_.erase(name);
  if (!record.empty()) closed_.emplace(name, std::move(record));
}

void RocksdbStorage::watch_disk_and_memory(std::chrono::milliseconds each) {
  do {
    std::uint64_t cached = 0;
    std::uint64_t buffered = 0;
    rocks().GetIntProperty(rocksdb::DB::Properties::kBlockCacheUsage, &cached);
    rocks().GetIntProperty(rocksdb::DB::Properties::kSizeAllMemTables, &buffered);
    cache_bytes_ = cached + buffered;
    database_.reserve().check();
    reclaimer_.check(is_full());
  } while (watcher_.pause(each));
}

void RocksdbStorage::on_failure(Function<void(std::string)> handler) {
  database_.failure().set_handler(std::move(handler));
}

}  // namespace dht::rocks

namespace dht {

std::unique_ptr<Storage> make_rocksdb_storage(RocksdbOptions options) {
  return std::make_unique<rocks::RocksdbStorage>(options, rocks::Tuning{});
}

}  // namespace dht
