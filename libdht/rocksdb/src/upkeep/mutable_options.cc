#include "upkeep/mutable_options.h"

#include <algorithm>
#include <cstdint>
#include <string>

namespace dht::rocks {
namespace {

FileSizes sizes_in(const rocksdb::Options& options) noexcept {
  return {options.write_buffer_size, options.target_file_size_base, options.max_bytes_for_level_base,
          options.max_compaction_bytes};
}

bool is_close(std::uint64_t a, std::uint64_t b) noexcept { return std::max(a, b) / 4 * 3 <= std::min(a, b); }

}  // namespace

MutableOptions::MutableOptions(rocksdb::DB& database)
    : database_(database),
      largest_(sizes_in(database.GetOptions())),
      sizes_(largest_),
      is_suspended_(database.GetOptions().disable_auto_compactions) {}

// The results of SetOptions are ignored: the options hold even if RocksDB cannot write the file OPTIONS, which
// nothing reads.
void MutableOptions::fit_sizes(const DiskLevels& levels, std::uint64_t used_bytes) {
  constexpr std::uint64_t kLargestArenaBlock = std::uint64_t{1} << 20;
  const FileSizes wanted = levels.file_sizes(largest_, used_bytes);
  if (is_close(wanted.write_buffer_bytes, sizes_.write_buffer_bytes) &&
      is_close(wanted.table_file_bytes, sizes_.table_file_bytes) &&
      is_close(wanted.compaction_bytes, sizes_.compaction_bytes))
    return;
  sizes_ = wanted;
  database_.SetOptions(
      {{"write_buffer_size", std::to_string(wanted.write_buffer_bytes)},
       {"arena_block_size", std::to_string(std::min(wanted.write_buffer_bytes / 8, kLargestArenaBlock))},
       {"target_file_size_base", std::to_string(wanted.table_file_bytes)},
       {"max_bytes_for_level_base", std::to_string(wanted.first_level_bytes)},
       {"max_compaction_bytes", std::to_string(wanted.compaction_bytes)}});
}

void MutableOptions::suspend_compactions(bool suspends) {
  // Before 9.11, a flush or compaction that began with the former options can stop writes again when it ends.
  std::uint64_t is_stopped = 0;
  if (suspends) database_.GetIntProperty(rocksdb::DB::Properties::kIsWriteStopped, &is_stopped);
  std::uint64_t flushes = 0;
  if (is_stopped != 0) database_.GetIntProperty(rocksdb::DB::Properties::kNumImmutableMemTable, &flushes);
  if (suspends == is_suspended_ && (is_stopped == 0 || flushes != 0)) return;
  is_suspended_ = suspends;
  database_.SetOptions({{"disable_auto_compactions", suspends ? "true" : "false"}});
}

}  // namespace dht::rocks
