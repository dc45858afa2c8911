// StepwiseCompaction: compacts the whole database in steps that need only room for about two table files.
//
// RocksDB merges all of level 0 with all of the next level at once, which may not fit on the disk. This compaction
// first moves the files of level 0 to empty levels, a few at a time. It then merges each level into the next one,
// range by range. A file that overlaps too much of the next level is split first.
//
// Thread rule: use an object from one thread at a time. No other compaction may run during a step.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <rocksdb/db.h>
#include <rocksdb/metadata.h>

#include "files/file_boundaries.h"

namespace dht::rocks {

class StepwiseCompaction {
 public:
  enum class Progress : unsigned char { advanced, done, failed };

  /// Flushes the write buffer. Later writes are not compacted.
  StepwiseCompaction(rocksdb::DB& database, FileBoundaries& boundaries);

  /// Compacts files of up to `budget_bytes`. If no step is that small, tries the smallest, because deleted entries
  /// need no room.
  Progress step(std::uint64_t budget_bytes);
  /// Compacts all files at once, which needs room only for the live entries.
  Progress finish_at_once();
  /// True if the files that level 0 had at the beginning are compacted.
  bool has_drained_level0() const noexcept { return has_drained_level0_; }

 private:
  using Files = std::span<const rocksdb::SstFileMetaData>;

  void read_levels();
  void write_split_points();
  /// The next level below `level` that has files, or the number of levels.
  std::size_t next_used_level(std::size_t level) const noexcept;
  Progress drain_level0(std::size_t to, std::uint64_t budget_bytes);
  Progress merge_down(std::size_t from, std::uint64_t budget_bytes);
  Progress compact(Files files, std::size_t to, std::uint64_t budget_bytes);

  rocksdb::DB& database_;
  FileBoundaries& boundaries_;
  std::vector<rocksdb::LevelMetaData> levels_;
  rocksdb::SequenceNumber last_sequence_ = 0;  ///< of the last write that must be compacted
  bool has_drained_level0_ = false;
  std::size_t split_level_ = 0;  ///< its files are already split up to the key `split_up_to_`
  std::string split_up_to_;
};

}  // namespace dht::rocks
