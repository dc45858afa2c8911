#include "storage_watch.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>

namespace dht::testing::simulation {

class StorageWatch::WatchedPartition final : public PartitionStorage {
 public:
  WatchedPartition(std::unique_ptr<PartitionStorage> inner, PartitionEntries& shelf)
      : inner_(std::move(inner)), shelf_(shelf) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return inner_->get(key, std::move(later));
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    for (const StorageChange& change : changes)
      note(change);
    return inner_->apply(changes, state, std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return inner_->scan(from, max_bytes, std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return inner_->scan_expired(up_to_ms, most, std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return inner_->next_expiry_ms(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    shelf_.clear();
    return inner_->drop(std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    return inner_->sync(purpose, std::move(later));
  }
  StorageStatistics statistics() const override { return inner_->statistics(); }
  bool is_durable() const noexcept override { return inner_->is_durable(); }
  std::string state() const override { return inner_->state(); }

 private:
  void note(const StorageChange& change) {
    if (change.kind == StorageChange::Kind::put) {
      shelf_.insert_or_assign(std::string(change.key), entry_of(change));
    } else if (const auto found = shelf_.find(change.key); found != shelf_.end()) {
      shelf_.erase(found);
    }
  }

  std::unique_ptr<PartitionStorage> inner_;
  PartitionEntries& shelf_;
};

class StorageWatch::WatchedStorage final : public Storage {
 public:
  WatchedStorage(NodeStorage inner, NodeEntries& room) : inner_(std::move(inner)), room_(room) {}
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override {
    return std::make_unique<WatchedPartition>(inner_->open(name, options), room_[{name.cluster, name.partition}]);
  }
  std::uint64_t memory_bytes() const noexcept override { return inner_->memory_bytes(); }
  bool is_durable() const noexcept override { return inner_->is_durable(); }
  std::vector<StoredPartitionId> stored() const override { return inner_->stored(); }
  bool is_full() const noexcept override { return inner_->is_full(); }
  std::uint64_t free_disk_bytes() const noexcept override { return inner_->free_disk_bytes(); }
  std::optional<DiskUsage> disk_usage() const noexcept override { return inner_->disk_usage(); }
  bool syncs_answers() const noexcept override { return inner_->syncs_answers(); }
  void scrub_files(std::uint64_t cursor, std::uint64_t bytes_per_s) override {
    inner_->scrub_files(cursor, bytes_per_s);
  }
  FileScrub file_scrub() const override { return inner_->file_scrub(); }
  std::string damage() const override { return inner_->damage(); }
  bool may_have_lost_writes() const noexcept override { return inner_->may_have_lost_writes(); }
  void note_copies_compared() override { inner_->note_copies_compared(); }
  void on_failure(Function<void(std::string)> handler) override { inner_->on_failure(std::move(handler)); }

 private:
  NodeStorage inner_;  ///< may be the only owner
  NodeEntries& room_;
};

void StorageWatch::watch(const NewProcess& process) {
  NodeEntries& room = rooms_[process.node];
  room = process.disk != nullptr ? process.disk->entries() : NodeEntries{};
  NodeStorage& storage = process.parts.storage;
  if (storage && storage->may_have_lost_writes()) after_power_cut_[process.node] = room;
  storage = std::make_unique<WatchedStorage>(storage ? std::move(storage) : make_memory_storage(), room);
}

bool StorageWatch::is_marked(std::size_t place, const std::string& key, Version version, ClusterId copy_of) const {
  const auto room = rooms_.find(place);
  if (room == rooms_.end()) return false;
  return std::any_of(room->second.begin(), room->second.end(), [&](const auto& item) {
    const auto found = item.second.find(key);
    return found != item.second.end() && found->second.version == version && found->second.copy_of == copy_of;
  });
}

std::optional<StoredEntry> StorageWatch::own_entry(std::size_t place, ClusterId home, const std::string& key) const {
  const auto room = rooms_.find(place);
  if (room == rooms_.end()) return std::nullopt;
  for (const auto& [name, shelf] : room->second) {
    const auto found = shelf.find(key);
    if (name.first != home && found != shelf.end() && found->second.copy_of != home) return found->second;
  }
  return std::nullopt;
}

const StorageWatch::PartitionEntries& StorageWatch::of(std::size_t place, ClusterId cluster,
                                                       PartitionId partition) const {
  const auto room = rooms_.find(place);
  if (room == rooms_.end()) return empty_;
  const auto shelf = room->second.find({cluster, partition});
  return shelf == room->second.end() ? empty_ : shelf->second;
}

}  // namespace dht::testing::simulation
