#include "upkeep/recount.h"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dht::rocks {
namespace {

struct Recount {
  StorageStatistics statistics{};
  std::uint64_t expiring = 0;
  std::vector<std::string> stale_expiries{};
};

bool count_entries(Database& database, StoredPartitionId name, Recount& recount) {
  const auto take = [&](std::string_view key, std::string_view value) {
    const std::optional<EntryValueView> entry = parse_entry_value(value);
    if (key.size() < kEntryPrefixBytes || !entry) {
      database.malformed_entry();
      return false;
    }
    recount.statistics += {1, key.size() - kEntryPrefixBytes + entry->value.size()};
    if (entry->expires_at_ms != 0) ++recount.expiring;
    return true;
  };
  return !database.scan(entries_from(name, 0), entries_end(name), take);
}

/// False if the entry cannot be read, because it must still expire.
bool is_stale_expiry(Database& database, StoredPartitionId name, std::string_view key) {
  const std::optional<ExpiryKeyView> expiry = parse_expiry_key(key);
  if (!expiry) return false;
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status status = database.read(entry_key(name, expiry->position, expiry->key), ReadScope::disk, bytes);
  if (!status.ok()) return status.IsNotFound();
  const std::optional<EntryValueView> entry = parse_entry_value({bytes.data(), bytes.size()});
  return entry && entry->expires_at_ms != expiry->expires_at_ms;
}

/// Counts the expiry keys first, because a look-up of each entry is slow, and most partitions need none.
bool find_stale_expiries(Database& database, StoredPartitionId name, Recount& recount) {
  const std::string begin = expiries_from(name, 0);
  const std::string end = expiries_from(name, PartitionStorage::kNeverExpires);
  std::uint64_t keys = 0;
  const auto count_key = [&](std::string_view, std::string_view) {
    ++keys;
    return true;
  };
  if (database.scan(begin, end, count_key)) return false;
  return !database.scan(begin, end, [&](std::string_view key, std::string_view) {
    if (keys <= recount.expiring + recount.stale_expiries.size()) return false;
    if (is_stale_expiry(database, name, key)) recount.stale_expiries.emplace_back(key);
    return true;
  });
}

/// Returns false, and changes nothing, if the partition cannot be read.
bool recount_partition(Database& database, OpenBatch& batches, StoredPartitionId name, StoredPartitionState& record) {
  Recount recount;
  if (!count_entries(database, name, recount) || !find_stale_expiries(database, name, recount)) return false;
  record.statistics = recount.statistics;
  OpenBatch::Place place;
  batches.add(name, partition_value(record.statistics, record.state), place, [&](rocksdb::WriteBatch& batch) {
    for (const std::string& key : recount.stale_expiries)
      batch.Delete(key);
  });
  if (batches.is_full()) batches.write_all();
  return true;
}

}  // namespace

std::map<StoredPartitionId, StoredPartitionState> recount_after_damage(Database& database, OpenBatch& batches,
                                                                       const LogSink& log) {
  std::map<StoredPartitionId, StoredPartitionState> partitions = database.take_partitions();
  if (!database.damage().needs_recount()) return partitions;
  if (log) log(LogLevel::info, "recounting the entries before the start, because a table file was unreadable earlier");
  bool is_complete = true;
  for (auto& [name, record] : partitions)
    is_complete = is_complete && recount_partition(database, batches, name, record);
  std::erase_if(partitions, [](const auto& partition) { return partition.second.empty(); });
  if (batches.write_all() == WriteOutcome::done && is_complete && database.sync()) database.damage().note_recounted();
  return partitions;
}

}  // namespace dht::rocks
