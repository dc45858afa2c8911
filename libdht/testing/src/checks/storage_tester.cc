#include "storage_tester.h"

#include <cstring>

namespace dht::testing::checks {

StorageChange put_change(std::string_view key, std::string_view value, Version version, ClusterId copy_of) {
  return {StorageChange::Kind::put, key, value, version, copy_of};
}

StorageChange erase_change(std::string_view key) { return {StorageChange::Kind::erase, key, {}, 0, {}}; }

StoredEntry entry_of(std::string_view value, Version version, ClusterId copy_of) {
  return {.value = Value(value), .version = version, .copy_of = copy_of};
}

void apply_to_model(Model& model, std::span<const StorageChange> changes) {
  for (const StorageChange& change : changes) {
    if (change.kind == StorageChange::Kind::erase) {
      model.erase(std::string(change.key));
    } else {
      model[std::string(change.key)] = dht::entry_of(change);
    }
  }
}

StorageStatistics statistics_of_model(const Model& model) {
  StorageStatistics statistics;
  for (const auto& [key, entry] : model)
    statistics += {1, key.size() + entry.value.size()};
  return statistics;
}

std::string numbered_key(std::uint64_t number) {
  std::mt19937_64 random(number);
  std::string key(8 + random() % 52, '\0');
  for (char& byte : key)
    byte = static_cast<char>(random());
  std::memcpy(key.data(), &number, 8);
  return key;
}

PartitionStorage& StorageTester::partition(PartitionId partition, ClusterId cluster) {
  std::unique_ptr<PartitionStorage>& open = open_[{cluster, partition}];
  if (open == nullptr) open = storage().open(cluster, partition);
  require(open != nullptr, "`open` has returned null; it must throw to report an error");
  return *open;
}

void StorageTester::reopen() {
  open_.clear();
  subject_.reopen();
}

void StorageTester::crash() {
  require(subject_.crash(), "the subject has no crashes");
  reopen();
}

std::error_code StorageTester::try_apply(PartitionStorage& partition, std::span<const StorageChange> changes,
                                         std::string_view state) {
  return wait(start_apply(partition, changes, state)).error;
}

void StorageTester::apply(PartitionStorage& partition, std::span<const StorageChange> changes, std::string_view state) {
  require(!try_apply(partition, changes, state), "an apply has failed");
}

void StorageTester::put(PartitionStorage& partition, std::string_view key, std::string_view value, Version version,
                        ClusterId copy_of) {
  const StorageChange change = put_change(key, value, version, copy_of);
  apply(partition, {&change, 1});
}

void StorageTester::erase(PartitionStorage& partition, std::string_view key) {
  const StorageChange change = erase_change(key);
  apply(partition, {&change, 1});
}

std::optional<StoredEntry> StorageTester::get(PartitionStorage& partition, std::string_view key) {
  StorageReadResult read = wait(start_get(partition, key));
  require(!read.error, "a get has failed");
  if (const auto peeked = partition.get_from_memory(key); peeked && peeked->error != std::errc::operation_not_supported)
    require(!peeked->error && peeked->entry == read.entry, "get_from_memory differs from get");
  return std::move(read.entry);
}

std::optional<StoredEntry> StorageTester::get_version(PartitionStorage& partition, std::string_view key) {
  StorageReadResult read = wait(
      start<StorageReadResult>([&](StorageReadHandler later) { return partition.get_version(key, std::move(later)); }));
  require(!read.error, "a get_version has failed");
  return std::move(read.entry);
}

ScanChunk StorageTester::scan(PartitionStorage& partition, ScanCursor from, std::size_t max_bytes) {
  StorageScanResult scanned = wait(start_scan(partition, from, max_bytes));
  require(!scanned.error, "a scan has failed");
  return std::move(scanned.chunk);
}

std::vector<std::string> StorageTester::expired(PartitionStorage& partition, std::uint64_t up_to_ms, std::size_t most) {
  const StorageScanResult scanned = wait(start<StorageScanResult>(
      [&](StorageScanHandler later) { return partition.scan_expired(up_to_ms, most, std::move(later)); }));
  require(!scanned.error, "a scan of expired entries has failed");
  std::vector<std::string> keys;
  for (const ScannedEntry& entry : scanned.chunk.entries)
    keys.push_back(entry.key);
  return keys;
}

std::set<std::string> StorageTester::unread(PartitionStorage& partition, std::size_t max_bytes) {
  std::set<std::string> keys;
  for (ScanCursor from = 0; from != kScanEnd;) {
    StorageScanResult scanned = wait(start<StorageScanResult>(
        [&](StorageScanHandler later) { return partition.scan_unread(from, max_bytes, std::move(later)); }));
    require(!scanned.error, "a scan of unread entries has failed");
    require(scanned.chunk.next > from, "a scan of unread entries does not advance");
    for (ScannedEntry& entry : scanned.chunk.entries) {
      require(entry.entry.version != 0, "an unread entry has no version");
      require(keys.insert(std::move(entry.key)).second, "one pass gives an unread entry twice");
    }
    from = scanned.chunk.next;
  }
  return keys;
}

void StorageTester::drop(PartitionStorage& partition) {
  require(!wait(start_drop(partition)).error, "a drop has failed");
}

void StorageTester::sync(PartitionStorage& partition, SyncPurpose purpose) {
  require(!wait(start_sync(partition, purpose)).error, "a sync has failed");
}

bool StorageTester::refuses(PartitionStorage& partition, std::span<const StorageChange> changes) {
  const auto written = start_apply(partition, changes, "state");
  return wait(written).error && written->was_inline() && !wait(start_get(partition, "a")).error;
}

Model StorageTester::contents(PartitionStorage& partition, std::size_t max_bytes) {
  Model all;
  for (ScanCursor at = 0; at != kScanEnd;) {
    ScanChunk chunk = scan(partition, at, max_bytes);
    require(chunk.next != at, "a chunk of a scan leads back to its own start");
    at = chunk.next;
    for (ScannedEntry& scanned : chunk.entries) {
      const auto [entry, is_new] = all.emplace(std::move(scanned.key), scanned.entry);
      require(is_new || entry->second == scanned.entry, "a scan gave two versions of a key that did not change");
    }
  }
  return all;
}

void StorageTester::require_shows(PartitionStorage& partition, const Model& model) {
  require(contents(partition) == model, "a scan does not give the entries that there are");
  for (const auto& [key, entry] : model)
    require(get(partition, key) == entry, "a get does not give the entry that there is");
  require(partition.statistics() == statistics_of_model(model), "the statistics are not those of the entries");
}

AnswerOf<StorageWriteResult> start_apply(PartitionStorage& partition, std::span<const StorageChange> changes,
                                         std::string_view state) {
  return start<StorageWriteResult>(
      [&](StorageWriteHandler later) { return partition.apply(changes, state, std::move(later)); });
}

AnswerOf<StorageWriteResult> start_sync(PartitionStorage& partition, SyncPurpose purpose) {
  return start<StorageWriteResult>(
      [&](StorageWriteHandler later) { return partition.sync(purpose, std::move(later)); });
}

AnswerOf<StorageWriteResult> start_drop(PartitionStorage& partition) {
  return start<StorageWriteResult>([&](StorageWriteHandler later) { return partition.drop(std::move(later)); });
}

AnswerOf<StorageReadResult> start_get(PartitionStorage& partition, std::string_view key) {
  return start<StorageReadResult>([&](StorageReadHandler later) { return partition.get(key, std::move(later)); });
}

AnswerOf<StorageScanResult> start_scan(PartitionStorage& partition, ScanCursor from, std::size_t max_bytes) {
  return start<StorageScanResult>(
      [&](StorageScanHandler later) { return partition.scan(from, max_bytes, std::move(later)); });
}

}  // namespace dht::testing::checks
