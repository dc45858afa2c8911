#include "upkeep/partition_compaction.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/write_batch.h>

#include "layout.h"

namespace dht::rocks {

bool compact_partitions(rocksdb::DB& database, FileBoundaries& boundaries, const rocksdb::CompactRangeOptions& options,
                        std::span<const StoredPartitionId> partitions, Function<bool(StoredPartitionId)> is_due) {
  rocksdb::WriteBatch add_keys;
  rocksdb::WriteBatch erase_keys;
  std::vector<std::string> file_starts;
  for (const StoredPartitionId& partition : partitions) {
    add_keys.Put(boundary_key(partition), "m");
    erase_keys.Delete(boundary_key(partition));
    file_starts.push_back(boundary_key(partition));
    file_starts.push_back(entries_end(partition) + '\0');
  }
  file_starts.emplace_back(1, kPartitionKeys);  // so no file has both entries and the keys of expiries

  rocksdb::WriteOptions without_waiting;
  without_waiting.no_slowdown = true;
  if (!database.Write(without_waiting, &add_keys).ok()) return false;
  boundaries.set(std::move(file_starts));
  const auto compact = [&](const rocksdb::Slice& first, const rocksdb::Slice& last) {
    return database.CompactRange(options, &first, &last).ok();
  };
  const auto compact_entries = [&](const StoredPartitionId& one) {
    return !is_due(one) || compact(boundary_key(one), entries_end(one));
  };
  // A file has the expiries of many partitions, so one compaction serves all.
  const std::string expiries_end = expiries_from(partitions.back(), PartitionStorage::kNeverExpires);
  const bool is_done =
      compact(expiries_from(partitions.front(), 0), expiries_end) && std::ranges::all_of(partitions, compact_entries);
  boundaries.set({});
  database.Write(without_waiting, &erase_keys);
  return is_done;
}

}  // namespace dht::rocks
