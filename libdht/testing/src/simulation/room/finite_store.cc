#include "finite_store.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <dht/storage_decorator.h>

#include "base/saturating.h"

namespace dht::testing::simulation {
namespace {

/// Relies on a storage whose statistics change at the call, even if the answer comes later.
class FinitePartition final : public PartitionStorageDecorator {
 public:
  FinitePartition(std::unique_ptr<PartitionStorage> inner, const StoredPartitionId& name, FiniteStore& store,
                  StoreListeners& listeners)
      : PartitionStorageDecorator(std::move(inner)), name_(name), store_(store), listeners_(listeners) {}
  ~FinitePartition() override {
    if (!store_.is_disk()) store_.footprint -= footprint();
  }

  std::optional<StorageReadResult> get_from_memory(std::string_view key) override {
    return inner().get_from_memory(key);
  }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    if (store_.is_overfilled()) return StorageWriteResult{std::make_error_code(std::errc::no_space_on_device)};
    const std::uint64_t before = footprint();
    const auto result = inner().apply(changes, state, std::move(later));
    const std::uint64_t after = footprint();
    store_.footprint = store_.footprint + after - before;
    if (after > before) listeners_.on_growth(name_, changes, after - before);
    return result;
  }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override {
    listeners_.on_drop(name_, state());
    const std::uint64_t before = footprint();
    const auto result = inner().drop(std::move(later));
    store_.footprint -= before - footprint();
    return result;
  }

 private:
  std::uint64_t footprint() const { return footprint_bytes(inner().statistics()); }

  const StoredPartitionId name_;
  FiniteStore& store_;
  StoreListeners& listeners_;
};

class FiniteStorage final : public StorageDecorator {
 public:
  FiniteStorage(NodeStorage inner, FiniteStore& store, StoreListeners listeners)
      : StorageDecorator(inner.get()), kept_(std::move(inner)), store_(store), listeners_(std::move(listeners)) {}

  std::unique_ptr<PartitionStorage> open(const StoredPartitionId& name, const PartitionOptions& options) override {
    return std::make_unique<FinitePartition>(inner().open(name, options), name, store_, listeners_);
  }
  std::uint64_t memory_bytes() const noexcept override { return store_.is_disk() ? 0 : store_.used_bytes(); }
  bool is_full() const noexcept override {
    return store_.is_disk() && store_.used_bytes() > left_of(store_.limit_bytes);
  }
  std::optional<DiskUsage> disk_usage() const noexcept override {
    if (store_.kind != FiniteStore::Kind::disk) return std::nullopt;
    return DiskUsage{store_.used_bytes(), left_of(store_.limit_bytes), left_of(store_.most_bytes()),
                     store_.most_bytes() + store_.reserve_bytes};
  }
  std::uint64_t free_disk_bytes() const noexcept override { return 0; }
  ReplacementStatus replacement() const noexcept override {
    ReplacementStatus status = inner().replacement();
    status.missing_bytes = saturating_sub(2 * store_.used_bytes(), left_of(store_.limit_bytes));
    return status;
  }

 private:
  /// The old files of a replaced directory lower each level.
  std::uint64_t left_of(std::uint64_t level_bytes) const noexcept {
    return saturating_sub(level_bytes, inner().replacement().old_bytes * store_.cost_percent / 100);
  }

  NodeStorage kept_;  ///< may be the only owner
  FiniteStore& store_;
  StoreListeners listeners_;
};

std::uint64_t footprint_on(const SimulatedDisk& disk) {
  StorageStatistics all;
  for (const auto& [name, entries] : disk.entries()) {
    for (const auto& [key, entry] : entries)
      all += {1, key.size() + entry.value.view().size()};
  }
  return footprint_bytes(all);
}

}  // namespace

void use_finite_store(const NewProcess& process, FiniteStore& store, StoreListeners listeners) {
  if (store.is_disk()) {
    store.footprint = footprint_on(*process.disk);
    // A crash can undo a drop. A real disk does not give such bytes to another program before the drop is durable.
    if (store.is_overfilled()) store.limit_bytes = store.used_bytes();
  } else {
    process.options.max_memory_bytes = store.limit_bytes;
  }
  NodeStorage& storage = process.parts.storage;
  storage = std::make_unique<FiniteStorage>(storage ? std::move(storage) : make_memory_storage(), store,
                                            std::move(listeners));
}

}  // namespace dht::testing::simulation
