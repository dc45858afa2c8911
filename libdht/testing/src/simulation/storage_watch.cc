#include "storage_watch.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>

#include <dht/storage_decorator.h>

#include "model/reserved_keys.h"

namespace dht::testing::simulation {

class StorageWatch::WatchedPartition final : public PartitionStorageDecorator {
 public:
  WatchedPartition(std::unique_ptr<PartitionStorage> inner, PartitionEntries& shelf, TreeCoverage& coverage)
      : PartitionStorageDecorator(std::move(inner)), shelf_(shelf), coverage_(coverage) {}

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    std::optional<StorageReadResult> read = inner().get(key, std::move(later));
    if (!read && key.starts_with(base::kPageKeyPrefix)) ++coverage_.late_page_reads;
    return read;
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override {
    return inner().get_from_memory(key);
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    coverage_.note(shelf_, changes);
    for (const StorageChange& change : changes)
      note(change);
    return inner().apply(changes, state, std::move(later));
  }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    shelf_.clear();
    return inner().drop(std::move(later));
  }
  /// This figure would change the size of heartbeats, on which the recorded seeds of planted bugs depend.
  std::uint64_t expiring_entries() const override { return 0; }

 private:
  void note(const StorageChange& change) {
    if (change.kind == StorageChange::Kind::put) {
      shelf_.insert_or_assign(std::string(change.key), entry_of(change));
    } else if (const auto found = shelf_.find(change.key); found != shelf_.end()) {
      shelf_.erase(found);
    }
  }

  PartitionEntries& shelf_;
  TreeCoverage& coverage_;
};

class StorageWatch::WatchedStorage final : public StorageDecorator {
 public:
  WatchedStorage(NodeStorage inner, NodeEntries& room, TreeCoverage& coverage)
      : StorageDecorator(inner.get()), kept_(std::move(inner)), room_(room), coverage_(coverage) {}
  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override {
    return std::make_unique<WatchedPartition>(inner().open(name, options), room_[{name.cluster, name.partition}],
                                              coverage_);
  }

 private:
  NodeStorage kept_;  ///< may be the only owner
  NodeEntries& room_;
  TreeCoverage& coverage_;
};

void StorageWatch::watch(const NewProcess& process) {
  NodeEntries& room = rooms_[process.node];
  room = process.disk != nullptr ? process.disk->entries() : NodeEntries{};
  NodeStorage& storage = process.parts.storage;
  if (storage && storage->may_have_lost_writes()) after_power_cut_[process.node] = room;
  storage = std::make_unique<WatchedStorage>(storage ? std::move(storage) : make_memory_storage(), room, coverage_);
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
