#include "rocksdb_storage.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include <dht/log.h>

#include "base/assert.h"
#include "base/integer_text.h"
#include "files/directory.h"
#include "open_batch.h"
#include "open_error.h"
#include "storage/built_in.h"
#include "upkeep/count_check.h"

namespace dht::rocks {
namespace {

constexpr std::size_t kBatchesInWriteBuffer = 32;

}  // namespace

class RocksdbStorage::Partition final : public PartitionStorage {
 public:
  Partition(RocksdbStorage& owner, StoredPartitionId name, const PartitionOptions& options, StoredPartitionState record,
            OpenBatch::Number last_batch)
      : owner_(owner),
        name_(name),
        core_(std::make_shared<DurablePartition>(owner.engine_, name, options, std::move(record), last_batch)) {}
  ~Partition() override { owner_.close(name_, core_->close()); }

  std::optional<StorageReadResult> get(std::string_view key, StorageReadHandler later) override {
    return core_->read(key, true, std::move(later));
  }
  std::optional<StorageReadResult> get_version(std::string_view key, StorageReadHandler later) override {
    return core_->read(key, false, std::move(later));
  }
  std::optional<StorageReadResult> get_from_memory(std::string_view key) override { return core_->peek(key); }
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later) override {
    return core_->apply(changes, state, std::move(later));
  }
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later) override {
    return core_->sync(purpose, std::move(later));
  }
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later) override {
    return core_->scan(from, max_bytes, std::move(later));
  }
  std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes, const ScanFilter& filter,
                                                 StorageScanHandler later) override {
    return core_->scan_filtered(from, max_bytes, filter, std::move(later));
  }
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most,
                                                StorageScanHandler later) override {
    return core_->scan_expired(up_to_ms, most, std::move(later));
  }
  std::uint64_t next_expiry_ms() const noexcept override { return core_->next_expiry_ms(); }
  std::uint64_t expiring_entries() const override { return core_->expiring_entries(); }
  std::optional<StorageWriteResult> drop(StorageWriteHandler later) override { return core_->drop(std::move(later)); }
  StorageStatistics statistics() const override { return core_->statistics(); }
  void expect(ExpectedKey& expected, unsigned step) const noexcept override { core_->expect(expected, step); }
  bool expect_chunk() noexcept override { return core_->expect_chunk(); }

  bool is_durable() const noexcept override { return true; }
  std::string state() const override { return core_->state(); }

 private:
  RocksdbStorage& owner_;
  const StoredPartitionId name_;
  /// Shared with unfinished calls on the storage's threads.
  const std::shared_ptr<DurablePartition> core_;
};

RocksdbStorage::RocksdbStorage(const RocksdbOptions& options, const Tuning& tuning)
    : directory_(options.directory),
      cache_limit_bytes_(options.cache_bytes),
      database_(options, tuning),
      set_aside_(options),
      batches_(database_,
               std::min(database_.rocks().GetOptions().write_buffer_size / kBatchesInWriteBuffer, kLongWriteBytes)),
      closed_(check_counts(database_, batches_, options.log)),
      meter_(directory_, database_, batches_, set_aside_),
      options_(database_.rocks()),
      reclaimer_(database_, meter_, options_, tuning.reclaim, closed_),
      scrubber_(database_, tuning.env->GetFileSystem()),
      ingester_(database_, meter_),
      syncer_(database_, batches_),
      writer_("dht-write", 1),
      readers_("dht-read", std::max(1U, options.read_threads)),
      scanners_("dht-scan", std::max(std::clamp(options.read_threads, 1U, 2U), options.read_threads / 4)),
      counter_("dht-count", 1),
      watcher_("dht-meter", 1),
      finders_("dht-find", 2 * std::max(1U, options.read_threads)),
      engine_{database_, batches_, entry_caches_, patched_, meter_,   reclaimer_, syncer_,
              writer_,   readers_, scanners_,     counter_, watcher_, finders_,   ingester_} {
  detail::BuiltInStorage::mark(*this);
  for (const auto& [name, record] : closed_)
    stored_.push_back(name);
  static_cast<void>(RocksdbStorage::raise_format());  // the layout is the same, so a failure does no harm
  divide_cache();
  fit_to_disk();
  watcher_.submit([this, each = tuning.check_space_each] { watch_disk_and_memory(each); });
  database_.wait_for_descriptors(true);
}

RocksdbStorage::~RocksdbStorage() {
  DHT_ASSERT(open_.empty());
  on_failure(nullptr);
  database_.wait_for_descriptors(false);
  database_.end_write_limits();
  ingester_.threads().stop();  // they use the syncer and the other threads
  writer_.stop();              // its tasks and those of the readers submit to each other
}

std::unique_ptr<PartitionStorage> RocksdbStorage::open(const StoredPartitionId& name, const PartitionOptions& options) {
  StoredPartitionState record;
  OpenBatch::Number last_batch = 0;
  {
    const std::lock_guard lock(mutex_);
    const bool is_new = open_.insert(name).second;
    DHT_ASSERT(is_new);
    if (auto known = closed_.extract(name)) record = std::move(known.mapped());
    last_batch = last_batch_of_closed_;
  }
  return std::make_unique<Partition>(*this, name, options, std::move(record), last_batch);
}

void RocksdbStorage::close(StoredPartitionId name, DurablePartition::Closed closed) {
  const std::lock_guard lock(mutex_);
  open_.erase(name);
  last_batch_of_closed_ = std::max(last_batch_of_closed_, closed.last_batch);
  if (!closed.record.empty()) closed_.emplace(name, std::move(closed.record));
}

void RocksdbStorage::watch_disk_and_memory(std::chrono::milliseconds each) {
  do {
    std::uint64_t cached = 0;
    std::uint64_t buffered = 0;
    database_.rocks().GetIntProperty(rocksdb::DB::Properties::kBlockCacheUsage, &cached);
    database_.rocks().GetIntProperty(rocksdb::DB::Properties::kSizeAllMemTables, &buffered);
    cache_bytes_ = cached + buffered + entry_caches_.used.bytes() + patched_.used_bytes();
    measure_write_pressure();
    divide_cache();
    database_.reserve().check();
    batches_.write_all();  // no sync may follow a drop, and a compaction frees only what RocksDB knows of
    meter_.measure();
    fit_to_disk();
    reclaimer_.check();
    database_.damage().save();
    set_aside_.check();
    // Without compactions the files may be far larger than new copies.
    if (database_.damage().is_found()) set_aside_.measure_room(database_.reserve(), 2 * reclaimer_.live_bytes());
    if (database_.syncs_answers()) database_.unsynced().remove_unless_suspect();
  } while (watcher_.pause(each));
}

void RocksdbStorage::fit_to_disk() {
  database_.file_boundaries().fit({.live_bytes = reclaimer_.live_bytes(),
                                   .partitions = reclaimer_.partitions(),
                                   .open_files = open_table_files_,
                                   .manifest_bytes = meter_.manifest_bytes()});
  const std::optional<DiskUsage> usage = meter_.usage();
  if (!usage || database_.failure().failed()) return;
  database_.limit_writes(meter_.levels().write_rate(usage->used_bytes));
  options_.fit_sizes(meter_.levels(), usage->used_bytes);
}

void RocksdbStorage::measure_write_pressure() {
  // Writes cannot stop then, and pressure would slow down only the cure: deletes, and copies to other members.
  if (database_.damage().is_found() || (is_full() && options_.is_suspended())) {
    write_pressure_ = 0;
    return;
  }
  std::string files;
  std::uint64_t pending_bytes = 0;
  database_.rocks().GetProperty(rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0", &files);
  database_.rocks().GetIntProperty(rocksdb::DB::Properties::kEstimatePendingCompactionBytes, &pending_bytes);
  write_pressure_ =
      write_pressure_at(static_cast<std::uint64_t>(base::parse_integer(files).value_or(0)), pending_bytes);
}

/// The caches of entries shrink only when they are used. The block cache gets their memory when it is free.
void RocksdbStorage::divide_cache() {
  const std::uint64_t for_entries = entry_cache_bytes(cache_limit_bytes_, reclaimer_.live_bytes());
  entry_caches_.limit_bytes = for_entries;
  const std::uint64_t taken = std::clamp(entry_caches_.used.bytes(), for_entries, cache_limit_bytes_ / 2);
  database_.resize_block_cache(cache_limit_bytes_ - taken - patched_.used_bytes());
}

std::error_code RocksdbStorage::raise_format_for(std::uint16_t protocol) {
  try {
    raise_format_of(directory_, protocol >= kAutomaticMinimumProtocol ? kNewestFormat : kFormat);
    database_.allow_patches();
  } catch (const OpenError& error) {
    return error.code();
  }
  return {};
}

void RocksdbStorage::on_failure(Function<void(std::string)> handler) {
  database_.failure().set_handler(std::move(handler));
}

}  // namespace dht::rocks

namespace dht {

std::unique_ptr<Storage> make_rocksdb_storage(RocksdbOptions options) {
  if (options.max_disk_bytes != 0 && options.max_disk_bytes < kLeastMaxDiskBytes)
    throw std::system_error(Errc::invalid_argument, "RocksdbOptions::max_disk_bytes must be 0, or at least 64 MiB");
  if (!base::is_write_buffer_size(options.write_buffer_bytes))
    throw std::system_error(Errc::invalid_argument,
                            "RocksdbOptions::write_buffer_bytes must be 0, or from 32 to 256 MiB");
  rocks::finish_setting_aside(options.directory);
  try {
    return std::make_unique<rocks::RocksdbStorage>(
        options,
        rocks::Tuning{.write_buffer_bytes = std::max(options.write_buffer_bytes, base::kUsualWriteBufferBytes)});
  } catch (const rocks::OpenError& error) {
    if (!options.replace_damaged || error.damage().empty()) throw;
    if (options.log)
      options.log(LogLevel::error,
                  "the data directory is damaged, and is replaced when the leader allows that: " + error.damage());
    return rocks::make_unreadable_storage(options, error.damage());
  }
}

}  // namespace dht
