#include "upkeep/count_check.h"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "upkeep/orphans.h"

namespace dht::rocks {
namespace {

struct Recount {
  StorageStatistics statistics{};
  std::uint64_t expiring = 0;
  std::vector<std::string> stale_expiries{};
};

bool count_entries(Database& database, StoredPartitionId name, Recount& recount) {
  bool is_readable = true;
  const auto take = [&](std::string_view key, std::string_view value) {
    if (key.size() < kEntryPrefixBytes) {
      database.malformed_entry();
      return false;
    }
    const std::optional<EntryValueView> entry = database.parse_entry(value);
    is_readable = entry.has_value();
    if (!entry) return false;
    recount.statistics += {1, key.size() - kEntryPrefixBytes + entry->value.size()};
    if (entry->expires_at_ms != 0) ++recount.expiring;
    return true;
  };
  return !database.scan(entries_from(name, 0), entries_end(name), take) && is_readable;
}

// False if the entry cannot be read, because it must still expire.
bool is_stale_expiry(Database& database, StoredPartitionId name, std::string_view key) {
  const std::optional<ExpiryKeyView> expiry = parse_expiry_key(key);
  if (!expiry) return false;
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status status = database.read(entry_key(name, expiry->position, expiry->key), ReadScope::disk, bytes);
  if (!status.ok()) return status.IsNotFound();
  const std::optional<EntryValueView> entry = parse_entry_value({bytes.data(), bytes.size()});
  return entry && entry->expires_at_ms != expiry->expires_at_ms;
}

// Counts the expiry keys first, because a look-up of each entry is slow, and most partitions need none.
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
  if (recount.statistics == record.statistics && recount.stale_expiries.empty()) return true;
  // Signed, because the erase of an orphan takes a count below zero.
  if (static_cast<std::int64_t>(recount.statistics.entries - record.statistics.entries) > 0) {
    database.damage().note(
        fmt::format("partition {} may have deleted entries, which an unfinished copy has left", name.partition));
  }
  record.statistics = recount.statistics;
  OpenBatch::Place place;
  batches.add(name, partition_value(record.statistics, record.state), place, [&](rocksdb::WriteBatch& batch) {
    for (const std::string& key : recount.stale_expiries)
      batch.Delete(key);
  });
  return true;
}

/// False if RocksDB takes no writes now.
bool sync_corrections(Database& database, OpenBatch& batches) {
  return batches.write_all() == WriteOutcome::done && (database.synced() == database.written() || database.sync());
}

/// Begins at the first unchecked partition. Returns false if one cannot be read.
bool recount_partitions(Database& database, OpenBatch& batches, PartitionRecords& partitions) {
  for (auto at = partitions.lower_bound(database.first_unchecked()); at != partitions.end(); ++at) {
    if (sync_corrections(database, batches)) database.note_checked_before(at->first);
    if (!recount_partition(database, batches, at->first, at->second)) return false;
  }
  return true;
}

void log_recount(const PartitionRecords& partitions, StoredPartitionId first, bool is_after_damage,
                 const LogSink& log) {
  std::uint64_t bytes = 0;
  for (auto at = partitions.lower_bound(first); at != partitions.end(); ++at)
    bytes += at->second.statistics.bytes;
  if (bytes == 0 || !log) return;
  log(LogLevel::info, fmt::format("recounting the entries before the start, because {}. That reads {} MiB",
                                  is_after_damage ? "a table file was unreadable earlier"
                                                  : "this release has not checked their counts yet",
                                  (bytes >> 20U) + 1));
}

}  // namespace

PartitionRecords check_counts(Database& database, OpenBatch& batches, const LogSink& log) {
  PartitionRecords partitions = database.take_partitions();
  if (database.damage().is_found()) return partitions;
  const bool is_after_damage = database.damage().needs_recount();
  if (is_after_damage) database.note_checked_before({});
  if (database.first_unchecked() == kAllChecked) {
    remove_orphans(database, batches, partitions, OrphanSearch::quick, log);
    return partitions;
  }
  log_recount(partitions, database.first_unchecked(), is_after_damage, log);
  const bool is_complete = recount_partitions(database, batches, partitions) &&
                           remove_orphans(database, batches, partitions, OrphanSearch::thorough, log);
  std::erase_if(partitions, [](const auto& partition) { return partition.second.empty(); });
  if (sync_corrections(database, batches) && is_complete) {
    database.note_checked_before(kAllChecked);
    database.damage().note_recounted();
  }
  return partitions;
}

}  // namespace dht::rocks
