#include "upkeep/orphans.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

namespace dht::rocks {
namespace {

/// The keys of entries from `begin` up to, but without, `end`.
struct KeyGap {
  std::string begin;
  std::string end;
};

/// The gaps between the partitions that count entries.
std::vector<KeyGap> uncounted_gaps(const PartitionRecords& partitions) {
  std::vector<KeyGap> gaps;
  std::string begin(1, kEntryKeys);
  for (const auto& [name, record] : partitions) {
    if (record.statistics.entries == 0) continue;
    gaps.push_back({std::exchange(begin, entries_end(name)), boundary_key(name)});
  }
  gaps.push_back({begin, std::string(1, static_cast<char>(kEntryKeys + 1))});
  return gaps;
}

/// Appends the partitions in the gap that have an entry. Returns false after a read error.
bool find_orphans(Database& database, KeyGap gap, DroppedKeys dropped, std::vector<StoredPartitionId>& found) {
  while (gap.begin < gap.end) {
    std::string first;
    const auto take = [&first](std::string_view key, std::string_view /*value*/) {
      if (key.size() >= kEntryPrefixBytes) first = key;
      return first.empty();
    };
    if (database.scan(gap.begin, gap.end, take, nullptr, dropped)) return false;
    if (first.empty()) break;
    const StoredPartitionId name = *parse_partition_key(first.substr(0, kPartitionPrefixBytes));
    rocksdb::PinnableSlice value;
    const rocksdb::Status status = database.read(first, ReadScope::disk, value);
    if (!status.ok() && !status.IsNotFound()) return false;
    if (status.ok()) found.push_back(name);
    gap.begin = std::max(entries_end(name), first + '\0');
  }
  return true;
}

void delete_orphans(OpenBatch& batches, const PartitionRecords& partitions, StoredPartitionId name) {
  const auto known = partitions.find(name);
  std::string record = known == partitions.end() ? std::string() : partition_value({}, known->second.state);
  OpenBatch::Place place;
  batches.add(name, std::move(record), place, [name](rocksdb::WriteBatch& batch) {
    delete_entries(batch, name);
    delete_expiries(batch, name);
  });
}

}  // namespace

bool remove_orphans(Database& database, OpenBatch& batches, const PartitionRecords& partitions, OrphanSearch search,
                    const LogSink& log) {
  const bool is_quick = search == OrphanSearch::quick;
  const LastLevel last_level(database.rocks());
  std::vector<StoredPartitionId> found;
  for (const KeyGap& gap : uncounted_gaps(partitions)) {
    if (is_quick && !last_level.overlaps(gap.begin, gap.end)) continue;
    if (!find_orphans(database, gap, is_quick ? DroppedKeys::may_show : DroppedKeys::hide, found)) return false;
  }
  for (const StoredPartitionId name : found)
    delete_orphans(batches, partitions, name);
  if (found.empty() || !log) return true;
  log(LogLevel::warning,
      fmt::format("the unfinished copies of {} partition(s) were deleted, because the disk has lost the synced end of "
                  "the log, which counted their entries. Check the disk",
                  found.size()));
  return true;
}

}  // namespace dht::rocks
