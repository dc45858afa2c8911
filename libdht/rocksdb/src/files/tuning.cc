#include "files/tuning.h"

#include <algorithm>
#include <bit>
#include <cstdarg>
#include <limits>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/convenience.h>
#include <rocksdb/filter_policy.h>
#include <rocksdb/listener.h>
#include <rocksdb/slice_transform.h>
#include <rocksdb/table.h>
#include <sys/resource.h>

#include "files/start_files.h"
#include "layout.h"
#include "model/reserved_keys.h"
#include "patches.h"
#include "rocksdb_version.h"

namespace dht::rocks {
namespace {

/// Only the calling thread opens files. If RocksDB tried to start more threads and failed, it would abort the process.
constexpr int kFileOpeningThreads = 1;
/// RocksDB stops all writes at either of these.
constexpr int kMostLevel0Files = 24;
constexpr std::uint64_t kMostPendingCompactionBytes = std::uint64_t{256} << 30;
/// The least sizes of a shard. Each shard of a cache evicts by itself, so small ones evict while others have room.
constexpr std::uint64_t kLeastBytesOfShard = std::uint64_t{16} << 20;
constexpr std::uint64_t kLeastFilesOfShard = 512;

/// Returns the logarithm of the number of shards, which is at most RocksDB's default of 64.
int shard_bits(std::uint64_t capacity, std::uint64_t least_of_shard) noexcept {
  return std::min(static_cast<int>(std::bit_width(capacity / least_of_shard / 2)), 6);
}

int open_table_files(const RocksdbOptions& options, const Tuning& tuning, const UnpartitionedFiles& old_files) {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const auto share =
      static_cast<int>(std::clamp<rlim_t>(limit.rlim_cur / 4, kLeastOpenTableFiles, kMostOpenTableFiles));
  const int wanted = options.max_open_files != 0 ? options.max_open_files : share;
  const int fitting = old_files.fit_open_files(wanted, std::max(options.cache_bytes, tuning.least_pinned_bytes));
  if (fitting != wanted && options.log) {
    options.log(LogLevel::warning,
                fmt::format("reads are slow, because only {} table files can stay open: those that release 0.4.0 or an "
                            "earlier one wrote need about {} MiB for their indexes and filters. Set --cache to more "
                            "than that, or replace this node, so that it writes new files",
                            fitting, (old_files.total_bytes >> 20) + 1));
  }
  return fitting;
}

/// Treats a failed flush or compaction as a failure of the whole storage. Confirmed writes are still in the log, but
/// the storage cannot go on. There are two exceptions, in which a compaction has changed nothing. If it finds no disk
/// space, `DiskSpaceReclaimer` repeats it in smaller steps. If it meets damage, the reclaimer suspends compactions.
class BackgroundErrorListener final : public rocksdb::EventListener {
 public:
  BackgroundErrorListener(StorageFailure& failure, TableDamage& damage) : failure_(failure), damage_(damage) {}
  void OnBackgroundError(rocksdb::BackgroundErrorReason reason, rocksdb::Status* status) override {
    if (reason == rocksdb::BackgroundErrorReason::kCompaction && status->IsNoSpace()) {
      *status = rocksdb::Status::OK();
    } else if (reason == rocksdb::BackgroundErrorReason::kCompaction && status->IsCorruption()) {
      damage_.note(status->ToString());
      *status = rocksdb::Status::OK();
    } else {
      failure_.fail(*status, "cannot write");
    }
  }
  /// After a lack of space RocksDB would resume by itself, whatever `max_bgerror_resume_count` says.
  void OnErrorRecoveryBegin(rocksdb::BackgroundErrorReason /*reason*/, rocksdb::Status /*error*/,
                            bool* recovers) override {
    *recovers = false;
  }

 private:
  StorageFailure& failure_;
  TableDamage& damage_;
};

/// Lets RocksDB remember two places in memory for each partition: its record, and its last written entry. The search
/// for the next place begins there. Each write replaces the record, so this saves a fifth of the time of a write.
/// The sync number has such a place, too, and so have the ledger and each intent, which transactions keep replacing.
class PartitionPrefixExtractor final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "dht.PartitionRecords"; }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    const bool is_entry = key.size() > kEntryPrefixBytes;
    const std::string_view name = is_entry ? key.ToStringView().substr(kEntryPrefixBytes) : "";
    if (is_entry && base::is_reserved_key(name) && !name.starts_with(base::kPageKeyPrefix)) return key;
    return {key.data(), std::min(key.size(), kPartitionPrefixBytes)};
  }
  bool InDomain(const rocksdb::Slice& key) const override {
    // The first key of a deleted range has only `kEntryPrefixBytes`, and must be left out. RocksDB keeps ranges in
    // another list, and aborts if it begins to search there from a place among the entries.
    const bool is_entry = key.size() > kEntryPrefixBytes && key[0] == kEntryKeys;
    return is_entry || key.starts_with(rocksdb::Slice(&kPartitionKeys, 1)) || key.ToStringView() == kSyncKey;
  }
};

/// Replaces the text file LOG of RocksDB. RocksDB aborts the process if it cannot write this file, for example on a
/// full disk. No error is lost, because `StorageFailure` reports all errors.
class NullLogger final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

rocksdb::CompressionType compression() {
  const std::vector<rocksdb::CompressionType> there = rocksdb::GetSupportedCompressions();
  // Compression with LZ4 costs less time than it saves in reading. Writes do not wait for the compression.
  const bool has_lz4 = std::ranges::find(there, rocksdb::kLZ4Compression) != there.end();
  return has_lz4 ? rocksdb::kLZ4Compression : rocksdb::kNoCompression;
}

void set_table(rocksdb::Options& made, std::shared_ptr<rocksdb::Cache> block_cache) {
  rocksdb::BlockBasedTableOptions table;
  table.block_cache = std::move(block_cache);
  // Ten bits for each key: only one of a hundred reads of a missing key reads a block. Most writes begin with such a
  // read.
  table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  table.optimize_filters_for_memory = true;
  // Indexes and filters count towards the size of the cache. They stay there longer than entries, because each serves
  // many reads.
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  // With small entries the filter of a file has megabytes. In blocks of 4 KiB, a miss of the cache stays cheap.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.metadata_cache_options.top_level_index_pinning = rocksdb::PinningTier::kAll;
  table.metadata_cache_options.partition_pinning = rocksdb::PinningTier::kFlushedAndSimilar;
  // Files of release 0.4.0 and earlier have each in one piece, which a read must never have to load.
  table.metadata_cache_options.unpartitioned_pinning = rocksdb::PinningTier::kAll;
  table.data_block_index_type = rocksdb::BlockBasedTableOptions::kDataBlockBinaryAndHash;
  table.format_version = 5;
  made.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  made.compression = compression();
}

/// Prevents RocksDB from slowing writes down: with `no_slowdown` a slowed write would fail and be repeated again and
/// again. RocksDB may still stop writes. They then wait on the writer's thread.
void set_stops(rocksdb::Options& made) {
  made.max_write_buffer_number = 3;  // with more, RocksDB slows writes down before it stops them
  made.level0_file_num_compaction_trigger = kLevel0FilesOfCompaction;
  made.level0_slowdown_writes_trigger = kMostLevel0Files;
  made.level0_stop_writes_trigger = kMostLevel0Files;
  made.soft_pending_compaction_bytes_limit = 0;  // zero: the same as the hard limit
  made.hard_pending_compaction_bytes_limit = kMostPendingCompactionBytes;
}

void set_log(rocksdb::Options& made, bool sync_answers) {
  // True: a write stays in memory until the next sync. False: each write goes to the operating system at once.
  made.manual_wal_flush = sync_answers;
#if DHT_ROCKSDB_BEFORE(7, 10)
  // A sync during the switch to a new MANIFEST can make the next start miss a log. Each start begins a new one anyway.
  made.max_manifest_file_size = std::numeric_limits<std::uint64_t>::max();
#endif
}

}  // namespace

std::uint32_t write_pressure_at(std::uint64_t level0_files, std::uint64_t pending_compaction_bytes) noexcept {
  // The pressure rises from a third of the limit to five sixths.
  const auto pressure = [](std::uint64_t debt, std::uint64_t limit) {
    return (std::clamp(debt, limit / 3, limit / 3 + limit / 2) - limit / 3) * kMostWritePressure / (limit / 2);
  };
  return static_cast<std::uint32_t>(std::max(pressure(level0_files, kMostLevel0Files),
                                             pressure(pending_compaction_bytes, kMostPendingCompactionBytes)));
}

std::shared_ptr<rocksdb::Cache> make_block_cache(std::uint64_t bytes) {
  return rocksdb::NewLRUCache(static_cast<std::size_t>(bytes), shard_bits(bytes, kLeastBytesOfShard));
}

int take_staging_descriptors(rocksdb::Options& options) {
  constexpr int kMostStagedFiles = 128;
  const int taken = std::clamp((options.max_open_files - kLeastOpenTableFiles) / 16, 0, kMostStagedFiles);
  options.max_open_files -= taken;
  return taken;
}

void fit_to_reserve(rocksdb::Options& options, std::uint64_t reserve_bytes) {
  options.write_buffer_size = std::min<std::uint64_t>(options.write_buffer_size, reserve_bytes / 4);
  options.manifest_preallocation_size = reserve_bytes / 32;
#if !DHT_ROCKSDB_BEFORE(7, 10)
  options.max_manifest_file_size = reserve_bytes / 2;
#endif
}

void make_lenient(rocksdb::Options& options) {
  options.paranoid_checks = false;
  options.disable_auto_compactions = true;
  auto table = *options.table_factory->GetOptions<rocksdb::BlockBasedTableOptions>();
  table.filter_policy = nullptr;
  options.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
}

rocksdb::Options looking_options(const Tuning& tuning) {
  rocksdb::Options made;
  made.env = tuning.env;
  made.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  made.track_and_verify_wals_in_manifest = true;
  made.info_log = std::make_shared<NullLogger>();
  made.stats_dump_period_sec = 0;
  made.stats_persist_period_sec = 0;
  made.max_open_files = 16;
  made.max_file_opening_threads = kFileOpeningThreads;
  made.skip_stats_update_on_db_open = true;
  made.merge_operator = make_patch_operator();
  return made;
}

rocksdb::Options writing_options(const RocksdbOptions& options, const Tuning& tuning, StorageFailure& failure,
                                 TableDamage& damage, std::shared_ptr<rocksdb::Cache> block_cache,
                                 const UnpartitionedFiles& old_files) {
  rocksdb::Options made = looking_options(tuning);
  made.write_buffer_size = tuning.write_buffer_bytes;
  made.target_file_size_base = tuning.table_file_bytes;
  made.max_bytes_for_level_base = 4 * tuning.table_file_bytes *
                                  std::max<std::uint64_t>(tuning.write_buffer_bytes, base::kUsualWriteBufferBytes) /
                                  base::kUsualWriteBufferBytes;
  set_table(made, std::move(block_cache));
  made.memtable_insert_with_hint_prefix_extractor = std::make_shared<PartitionPrefixExtractor>();
  // Each write first reads its key. For a new key this filter saves the search in the write buffer.
  made.memtable_whole_key_filtering = true;
  made.memtable_prefix_bloom_size_ratio = 0.02;
  made.allow_concurrent_memtable_write = false;  // `true` is faster only with more cores than nodes usually have
  set_stops(made);
  set_log(made, options.sync_answers);
  made.paranoid_checks = true;
  made.disable_auto_compactions = damage.is_found();
  made.level_compaction_dynamic_level_bytes = true;
  made.max_background_jobs = 2;  // one flush and one compaction: nodes have few cores, and requests need these cores
  // Table files go to the disk in small steps, one after the other, so that a sync of the log waits behind little.
  made.writable_file_max_buffer_size = made.bytes_per_sync = std::uint64_t{256} << 10;
  made.strict_bytes_per_sync = true;
  made.max_open_files = open_table_files(options, tuning, old_files);
  made.table_cache_numshardbits = shard_bits(static_cast<std::uint64_t>(made.max_open_files), kLeastFilesOfShard);
  made.avoid_unnecessary_blocking_io = true;
  made.max_bgerror_resume_count = 0;  // after a background error RocksDB must not try again
  made.listeners.push_back(std::make_shared<BackgroundErrorListener>(failure, damage));
  return made;
}

}  // namespace dht::rocks
