// Each start moves the log into a table file on level 0, however little it holds. Four files there cause a compaction
// of the next level, so a few restarts would rewrite hundreds of megabytes. Such a start merges the small files
// instead.
//
// Thread rule: functions on the caller's database.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

namespace dht::rocks {

inline constexpr int kLevel0FilesOfCompaction = 4;

/// The newest files of level 0, as long as they have less than 1 MiB together. Empty unless level 0 has `count` files.
inline std::vector<std::string> small_level0_files(rocksdb::DB& database, int count) {
  constexpr std::uint64_t kMostBytes = std::uint64_t{1} << 20;
  rocksdb::ColumnFamilyMetaData family;
  database.GetColumnFamilyMetaData(&family);
  std::vector<std::string> names;
  if (std::ssize(family.levels.front().files) != count) return names;
  std::uint64_t bytes = 0;
  for (const rocksdb::SstFileMetaData& file : family.levels.front().files) {
    bytes += file.size;
    if (bytes >= kMostBytes) break;
    names.push_back(file.name);
  }
  return names;
}

/// Automatic compactions must be off. A failure changes nothing, and the database's listener reports its cause.
inline void merge_small_level0_files(rocksdb::DB& database) {
  const std::vector<std::string> names = small_level0_files(database, kLevel0FilesOfCompaction);
  rocksdb::CompactionOptions options;
  options.compression = rocksdb::kDisableCompressionOption;  // means the compression of the database
  if (names.size() > 1) database.CompactFiles(options, names, 0);
}

}  // namespace dht::rocks
