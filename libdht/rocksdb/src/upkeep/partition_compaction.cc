#include "upkeep/partition_compaction.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <rocksdb/write_batch.h>

#include "layout.h"

namespace dht::rocks {

bool compact_partitions(rocksdb::DB& database, FileBoundaries& boundaries, const rocksdb::CompactRangeOptions& options,
                        std::span<const StoredPartitionId> partitions) {
  rocksdb::WriteBatch add_marks;
  rocksdb::WriteBatch erase_marks;
  std::vector<std::string> file_starts;
  for (const StoredPartitionId& partition : partitions) {
    add_marks.Put(mark_key(partition), "m");
    erase_marks.Delete(mark_key(partition));
    file_starts.push_back(mark_key(partition));
    file_starts.push_back(entries_end(partition) + '\0');
  }
  file_starts.emplace_back(1, kPartitionKeys);  // so no file has both entries and the keys of expiries

  rocksdb::WriteOptions without_waiting;
  without_waiting.no_slowdown = true;
  if (!database.Write(without_waiting, &add_marks).ok()) return false;
  boundaries.set(std::move(file_starts));
  const auto compact = [&](const rocksdb::Slice& first, const rocksdb::Slice& last) {
    return database.CompactRange(options, &first, &last).ok();
  };
  const auto compact_entries = [&](const StoredPartitionId& one) { return compact(mark_key(one), entries_end(one)); };
  // A file has the expiries of many partitions, so one compaction serves all.
  const bool is_done =
      std::ranges::all_of(partitions, compact_entries) &&
      compact(expiries_from(partitions.front(), 0), expiries_from(partitions.back(), PartitionStorage::kNeverExpires));
  boundaries.set({});
  database.Write(without_waiting, &erase_marks);
  return is_done;
}

}  // namespace dht::rocks
