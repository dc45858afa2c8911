#include "checked_storage.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <future>
#include <limits>
#include <optional>
#include <stdexcept>
#include <system_error>
#include <vector>

#include <unistd.h>

namespace dht::testing {
namespace {

void demand(bool holds, const char* violation) {
  if (!holds) throw std::runtime_error(violation);
}

/// Makes a call of a partition, and waits until it has succeeded.
template <typename Result, typename... Parameters>
Result await_call(PartitionStorage& partition, std::optional<Result> (PartitionStorage::*call)(Parameters...),
                  const auto&... arguments) {
  const auto promise = std::make_shared<std::promise<Result>>();
  std::future<Result> late = promise->get_future();
  std::optional<Result> result =
      (partition.*call)(arguments..., [promise](Result given) { promise->set_value(std::move(given)); });
  if (!result) {
    demand(late.wait_for(std::chrono::minutes(1)) == std::future_status::ready, "a call has not completed in a minute");
    result = late.get();
  }
  if (result->error) throw std::system_error(result->error, "a call has failed");
  return std::move(*result);
}

ScanChunk next_chunk(PartitionStorage& partition, ScanCursor from, std::size_t max_bytes) {
  ScanChunk chunk = await_call(partition, &PartitionStorage::scan, from, max_bytes).chunk;
  demand(chunk.next > from || chunk.next == kScanEnd, "the cursor of a scan does not advance");
  return chunk;
}

SimulatedDisk::Entries scanned_entries(PartitionStorage& partition) {
  constexpr std::size_t kScannedBytes = 65536;
  SimulatedDisk::Entries entries;
  for (ScanChunk chunk{.next = 0}; chunk.next != kScanEnd;) {
    chunk = next_chunk(partition, chunk.next, kScannedBytes);
    for (ScannedEntry& found : chunk.entries)
      entries.emplace(std::move(found.key), std::move(found.entry));
  }
  return entries;
}

std::string make_disk_directory() {
  std::string name = (std::filesystem::temp_directory_path() / "dht-disk-XXXXXX").string();
  if (mkdtemp(name.data()) == nullptr) throw std::system_error(errno, std::generic_category(), name);
  return name;
}

std::string partition_label(const StoredPartitionId& id) {
  return (id.cluster ? "partition " : "the node's record ") + std::to_string(id.partition);
}

}  // namespace

template <typename Work>
void SimulatedDisk::CheckedStorage::attempt(std::string_view step, const Work& work) {
  try {
    work();
  } catch (const std::exception& error) {
    const std::string description = std::string(step) + ": " + error.what();
    options_.open = nullptr;
    wipe();
    if (options_.on_violation) return options_.on_violation(description);
    std::fprintf(stderr, "The storage on a simulated disk breaks its contract: %s\n", description.c_str());
    std::abort();
  }
}

template <typename Work>
void SimulatedDisk::CheckedStorage::attempt(std::string_view step, const StoredPartitionId& id, const Work& work) {
  attempt(std::string(step) + " of " + partition_label(id), [&] {
    work(*open_.at(id), models_.at(id));
    check_summary(*open_.at(id), models_.at(id));
  });
}

void SimulatedDisk::CheckedStorage::check_summary(const PartitionStorage& partition, const Partition& model) {
  demand(partition.is_durable(), "PartitionStorage::is_durable() is false");
  demand(partition.state() == model.state(), "state() is not that of the last apply");
  demand(partition.statistics() == model.statistics(), "statistics() differs from the entries");
  demand(partition.next_expiry_ms() <= model.next_expiry_ms(), "an entry expires before next_expiry_ms()");
}

void SimulatedDisk::CheckedStorage::open(const Partitions& wanted) {
  if (!options_.open) return;
  close();
  attempt(directory_.empty() ? "first start" : "restart", [&] {
    if (directory_.empty()) directory_ = make_disk_directory();
    std::filesystem::create_directory(directory_ + "/data");
    storage_ = options_.open(directory_ + "/data");
    demand(storage_ && storage_->is_durable(), "Storage::is_durable() is false");
    const std::vector<StoredPartitionId> stored = storage_->stored();
    for (const StoredPartitionId& id : stored)
      demand(models_.contains(id), "stored() names a partition that was never opened in this directory");
    for (const auto& [id, model] : models_) {
      check_recovery(id, std::ranges::contains(stored, id));
      if (!wanted.contains(id)) make_equal(id, {});
    }
    for (const auto& [id, partition] : wanted)
      make_equal(id, *partition);
  });
}

void SimulatedDisk::CheckedStorage::check_recovery(const StoredPartitionId& id, bool is_stored) {
  Partition& model = models_.at(id);
  const auto partition = storage_->open(id, {.scan_seed = model.seed_of_entries()});
  demand(partition != nullptr, "Storage::open returns null");
  const Entries entries = scanned_entries(*partition);
  const std::string state = partition->state();
  for (bool knows_state = false; model.state() != state || model.by_key() != entries; model.undo(1)) {
    knows_state = knows_state || model.state() == state;
    if (model.unsynced() != 0) continue;
    throw std::runtime_error(partition_label(id) + (knows_state ? " has other entries than were written with its state"
                                                                : " has lost the state that was synced"));
  }
  check_summary(*partition, model);
  demand(is_stored != model.is_empty(), "stored() does not name exactly the partitions with entries or a state");
}

void SimulatedDisk::CheckedStorage::make_equal(const StoredPartitionId& id, const Partition& wanted) {
  Partition& model = models_[id];
  const Entries entries = wanted.by_key();
  if (model.state() == wanted.state() && model.by_key() == entries) return;
  const auto partition = storage_->open(id, {.scan_seed = wanted.seed_of_entries()});
  demand(partition != nullptr, "Storage::open returns null");
  std::vector<StorageChange> puts;
  for (const auto& [key, entry] : entries)
    puts.push_back(put_of(key, entry));
  await_call(*partition, &PartitionStorage::drop);
  await_call(*partition, &PartitionStorage::apply, puts, wanted.state());
  await_call(*partition, &PartitionStorage::sync, SyncPurpose::role);
  model = wanted;
}

void SimulatedDisk::CheckedStorage::close() {
  open_.clear();
  storage_.reset();
}

void SimulatedDisk::CheckedStorage::crash() {
  if (!is_open()) return;
  // The copy lacks what the destructors write.
  attempt("copy of the files at a crash", [this] {
    std::filesystem::copy(directory_ + "/data", directory_ + "/crashed", std::filesystem::copy_options::recursive);
    close();
    std::filesystem::remove_all(directory_ + "/data");
    std::filesystem::rename(directory_ + "/crashed", directory_ + "/data");
  });
}

void SimulatedDisk::CheckedStorage::wipe() {
  close();
  models_.clear();
  std::error_code ignored;
  if (!directory_.empty()) std::filesystem::remove_all(std::exchange(directory_, {}), ignored);
}

void SimulatedDisk::CheckedStorage::open_partition(const StoredPartitionId& id, const PartitionOptions& options) {
  attempt("open of " + partition_label(id), [&] {
    models_[id].set_scan_seed(options.scan_seed);
    const auto& partition = open_[id] = storage_->open(id, options);
    demand(partition != nullptr, "Storage::open returns null");
    check_summary(*partition, models_[id]);
  });
}

void SimulatedDisk::CheckedStorage::get(const StoredPartitionId& id, std::string_view key) {
  attempt("get", id, [&](PartitionStorage& partition, const Partition& model) {
    demand(await_call(partition, &PartitionStorage::get, key).entry == model.get(key),
           "the result is not the entry that was written last");
    const auto versioned = await_call(partition, &PartitionStorage::get_version, key).entry;
    demand(versioned.value_or(StoredEntry{}).version == model.get(key).value_or(StoredEntry{}).version,
           "get_version has another version than get");
  });
}

void SimulatedDisk::CheckedStorage::apply(const StoredPartitionId& id, std::span<const StorageChange> changes,
                                          std::string_view state) {
  attempt("apply", id, [&](PartitionStorage& partition, Partition& model) {
    await_call(partition, &PartitionStorage::apply, changes, state);
    model.apply(changes, state);
  });
}

void SimulatedDisk::CheckedStorage::drop(const StoredPartitionId& id) {
  attempt("drop", id, [](PartitionStorage& partition, Partition& model) {
    await_call(partition, &PartitionStorage::drop);
    model.drop();
  });
}

void SimulatedDisk::CheckedStorage::sync(const StoredPartitionId& id, SyncPurpose purpose) {
  attempt("sync", id, [&](PartitionStorage& partition, Partition& model) {
    await_call(partition, &PartitionStorage::sync, purpose);
    if (purpose == SyncPurpose::role || storage_->syncs_answers()) model.sync(model.position());
  });
}

void SimulatedDisk::CheckedStorage::scan(const StoredPartitionId& id, ScanCursor from, std::size_t max_bytes,
                                         ScanChunk& chunk) {
  attempt("scan", id, [&](PartitionStorage& partition, const Partition& model) {
    ScanChunk found = next_chunk(partition, from, max_bytes);
    std::vector<ScannedEntry> expected = model.scan(from, std::numeric_limits<std::size_t>::max()).entries;
    demand(expected.empty() || !found.entries.empty(), "the chunk is empty, although entries are left");
    std::erase_if(expected, [&](const ScannedEntry& one) { return one.at >= found.next; });
    const auto is_same = [](const ScannedEntry& a, const ScannedEntry& b) {
      return a.at == b.at && a.key == b.key && a.entry == b.entry;
    };
    demand(std::ranges::is_permutation(found.entries, expected, is_same),
           "the chunk does not have exactly the entries between its two cursors");
    demand(std::ranges::is_sorted(found.entries, {}, &ScannedEntry::at), "the chunk is not sorted by scan_position");
    chunk = std::move(found);
  });
}

void SimulatedDisk::CheckedStorage::scan_expired(const StoredPartitionId& id, std::uint64_t up_to_ms, std::size_t most,
                                                 ScanChunk& chunk) {
  attempt("scan_expired", id, [&](PartitionStorage& partition, const Partition& model) {
    ScanChunk found = await_call(partition, &PartitionStorage::scan_expired, up_to_ms, most).chunk;
    // Entries with the same expiry may come in any order.
    const auto is_as_early = [&](const ScannedEntry& one, const ScannedEntry& expected) {
      const std::optional<StoredEntry> entry = model.get(one.key);
      return entry && entry->version == one.entry.version && entry->expires_at_ms == expected.entry.expires_at_ms;
    };
    demand(std::ranges::equal(found.entries, model.scan_expired(up_to_ms, most).entries, is_as_early),
           "the result is not the expired entries, the earliest first");
    chunk = std::move(found);
  });
}

}  // namespace dht::testing
