// Tuning: the settings of RocksDB that tests change, and the options made from them.
//
// Thread rule: plain values.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>

#include <rocksdb/cache.h>
#include <rocksdb/env.h>
#include <rocksdb/options.h>

#include <dht/rocksdb.h>

#include "base/accounting/memory_budgets.h"
#include "failure.h"
#include "files/table_damage.h"
#include "files/unpartitioned_files.h"
#include "reclaim_policy.h"

namespace dht::rocks {

struct Tuning {
  rocksdb::Env* env = rocksdb::Env::Default();
  /// The newest writes stay in memory until they have this size.
  std::size_t write_buffer_bytes = base::kUsualWriteBufferBytes;
  /// A compaction begins a new table file at this size. The sizes of the levels follow from it, and grow with a larger
  /// write buffer.
  std::uint64_t table_file_bytes = std::uint64_t{64} << 20;
  /// From this mean size on, partitions have table files of their own, and their copies are ingested.
  std::uint64_t partition_file_bytes = std::uint64_t{1} << 20;
  /// The largest size of the reserve of disk space. Zero: no reserve.
  std::uint64_t most_reserve_bytes = 4 * std::max<std::uint64_t>(write_buffer_bytes, base::kUsualWriteBufferBytes);
  /// Time between two checks of the disk's free space.
  std::chrono::milliseconds check_space_each{1000};
  ReclaimLimits reclaim{};
  /// UnpartitionedFiles may take the size of the cache, or this if it is more.
  std::uint64_t least_pinned_bytes = std::uint64_t{128} << 20;
};

/// The part of the cache that may hold single entries: at most half, and nothing of the first 4 % of the data's size.
/// That size counts 64 bytes more for each entry, so it covers the indexes and filters of small entries, too.
constexpr std::uint64_t entry_cache_bytes(std::uint64_t cache_bytes, std::uint64_t data_bytes) noexcept {
  return std::min(cache_bytes / 2, cache_bytes - std::min(cache_bytes, data_bytes / 25));
}

/// See `Storage::write_pressure`. The arguments are the two measures of RocksDB's compaction debt.
std::uint32_t write_pressure_at(std::uint64_t level0_files, std::uint64_t pending_compaction_bytes) noexcept;

std::shared_ptr<rocksdb::Cache> make_block_cache(std::uint64_t bytes);
/// Returns options to open a database for writing. `failure` and `damage` get background errors, and must outlive the
/// database.
rocksdb::Options writing_options(const RocksdbOptions& options, const Tuning& tuning, StorageFailure& failure,
                                 TableDamage& damage, std::shared_ptr<rocksdb::Cache> block_cache,
                                 const UnpartitionedFiles& old_files);
/// Takes the descriptors for staged copies from the limit of open table files, and returns their number.
int take_staging_descriptors(rocksdb::Options& options);
/// Limits the sizes of a flush and of the MANIFEST to a part of the reserve.
void fit_to_reserve(rocksdb::Options& options, std::uint64_t reserve_bytes);
/// Returns options to open a database for reading. No file is changed.
rocksdb::Options looking_options(const Tuning& tuning);

/// Lets RocksDB open a database with a table file that cannot be opened. Reads of that file then fail. Filters are off,
/// so a file whose only damage is in its filter can be read completely. RocksDB also reads its logs beyond damage then,
/// so a replay needs a ReplayLimit (log_history.h).
void make_lenient(rocksdb::Options& options);

}  // namespace dht::rocks
