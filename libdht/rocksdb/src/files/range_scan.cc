#include "files/range_scan.h"

#include <algorithm>
#include <functional>
#include <memory>
#include <string>

#include <fmt/format.h>
#include <rocksdb/table_properties.h>

#include "rocksdb_version.h"

namespace dht::rocks {
namespace {

std::unique_ptr<rocksdb::Iterator> seek(rocksdb::DB& database, const rocksdb::ReadOptions& options,
                                        std::string_view begin) {
  std::unique_ptr<rocksdb::Iterator> at(database.NewIterator(options));
  at->Seek(begin);
  return at;
}

rocksdb::Status visit_all(rocksdb::DB& database, const rocksdb::ReadOptions& options, std::string_view begin,
                          RangeVisitor& visit) {
  const auto at = seek(database, options, begin);
  while (at->Valid() && visit(at->key().ToStringView(), at->value().ToStringView()))
    at->Next();
  return at->status();
}

#if DHT_ROCKSDB_BEFORE(8, 7)

/// An ordinary iterator of these versions may drop a read error, and then skips the rest of a level. An iterator that
/// ignores deleted ranges reports every error, but also shows the keys of dropped partitions. So that iterator leads,
/// and the ordinary one only confirms each key. A lookup, which reports errors, decides the keys that it does not
/// confirm. They share no snapshot, because the release of a snapshot starts compactions.
rocksdb::Status visit_confirmed(rocksdb::DB& database, const rocksdb::ReadOptions& options, std::string_view begin,
                                RangeVisitor& visit) {
  rocksdb::ReadOptions with_dropped = options;
  with_dropped.ignore_range_deletions = true;
  const auto at = seek(database, with_dropped, begin);
  if (!at->Valid()) return at->status();  // see `scan_range`
  const auto witness = seek(database, options, begin);
  for (; at->Valid(); at->Next()) {
    while (witness->Valid() && witness->key().compare(at->key()) < 0)
      witness->Next();
    if (!witness->status().ok()) return witness->status();
    const bool is_confirmed = witness->Valid() && witness->key() == at->key() && witness->value() == at->value();
    rocksdb::PinnableSlice looked_up;
    if (!is_confirmed) {
      rocksdb::Status found = database.Get(options, database.DefaultColumnFamily(), at->key(), &looked_up);
      if (found.IsNotFound()) continue;
      if (!found.ok()) return found;
    }
    if (!visit(at->key().ToStringView(), is_confirmed ? at->value().ToStringView() : looked_up.ToStringView())) break;
  }
  return at->status();
}

#endif

}  // namespace

rocksdb::Status scan_range(rocksdb::DB& database, std::string_view begin, std::string_view end, RangeVisitor visit,
                           [[maybe_unused]] DroppedKeys dropped) {
  const rocksdb::Slice upper(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &upper;
  options.fill_cache = false;  // scanned entries are rarely read again, and would push others out of the cache
#if DHT_ROCKSDB_BEFORE(8, 7)
  if (dropped == DroppedKeys::hide) return visit_confirmed(database, options, begin, visit);
  options.ignore_range_deletions = true;
#elif DHT_ROCKSDB_BEFORE(9, 5)
  // An ordinary iterator frees memory twice if it cannot open a file of level 0. So another one opens the files first.
  rocksdb::ReadOptions with_dropped = options;
  with_dropped.ignore_range_deletions = true;
  const auto opener = seek(database, with_dropped, begin);
  if (!opener->Valid()) return opener->status();
#endif
  return visit_all(database, options, begin, visit);
}

void scan_beside_file(rocksdb::DB& database, std::uint64_t file_number, std::string_view begin, std::string_view end,
                      RangeVisitor visit) {
  const rocksdb::Slice upper(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &upper;
  options.ignore_range_deletions = true;  // see `scan_range`; the lookup hides dropped keys
  const rocksdb::Range range(begin, end);
  rocksdb::TablePropertiesCollection tables;
  database.GetPropertiesOfTablesInRange(database.DefaultColumnFamily(), &range, 1, &tables);
  const std::string name = fmt::format("/{:06}.sst", file_number);
  const auto file = std::ranges::find_if(tables, [&name](const auto& table) { return table.first.ends_with(name); });
  // An ingested file has another number than its name, which is unique only within its session.
  std::function<bool(const rocksdb::TableProperties&)> is_other = [&](const rocksdb::TableProperties& table) {
    return file == tables.end() || table.orig_file_number != file->second->orig_file_number ||
           table.db_session_id != file->second->db_session_id;
  };
#if DHT_ROCKSDB_BEFORE(11, 9)
  options.table_filter = is_other;
#else
  options.table_filter = &is_other;
#endif
  for (const auto at = seek(database, options, begin); at->Valid(); at->Next()) {
    rocksdb::PinnableSlice value;
    const bool is_read = database.Get({}, database.DefaultColumnFamily(), at->key(), &value).ok();
    if (is_read && !visit(at->key().ToStringView(), value.ToStringView())) return;
  }
}

}  // namespace dht::rocks
