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

namespace dht::rocks {
namespace {

struct Recount {
  StorageStatistics statistics{};
  std::uint64_t expiring = 0;
  std::vector<std::string> stale_expiries{};
};

bool count_entries(Database& database, StoredPartitionId name, Recount& recount) {
  const auto take = [&](std::string_view key, std::string_view value) {
    const std::optional<EntryValueView> entry = parse_entry_value(value);
    if (key.size() < kEntryPrefixBytes || !entry) {
      database.malformed_entry();
      return false;
    }
    recount.statistics += {1, key.size() - kEntryPrefixBytes + entry->value.size()};
    if (entry->expires_at_ms != 0) ++recount.expiring;
    return true;
  };
  return !database.scan(entries_from(name, 0), entries_end(name), take);
}

// False if the entry cannot be read, because it must still expire.
bool is_stale_expiry(Database& database, StoredPartitionId name, std::string_view key) {
  const std::optional<ExpiryKeyView> expiry = parse_expiry_key(key);
  if (!expiry) return false;
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status status = database.read(entry_key(name, expiry->position, expiry->key), ReadScope::disk, bytes);
  if (!status.ok()) return status.IsNotFound();
  const std::optional<EntryValueView> entry = parse_entry_value({bytes.data(), bytes.size()});
  return entry && entry->expires_at_ms != expiry->expires_at_ms;
}

// Counts the expiry keys first, because a look-up of each entry is slow, and most partitions need none.
bool find_stale_expiries(Database& database, StoredPartitionId name, Recount& recount) {
  const std::string begin = expiries_from(name, 0);
  const std::string end = expiries_from(name, PartitionStorage::kNeverExpires);
  std::uint64_t keys = 0;
  const auto count_key = [&](std::string_view, std::string_view) {
    ++keys;
    return true;
  };
  if (database.scan(begin, end, count_key)) return false;
  return !database.scan(begin, end, [&](std::string_view key, std::string_view) {
    if (keys <= recount.expiring + recount.stale_expiries.size()) return false;
    if (is_stale_expiry(database, name, key)) recount.stale_expiries.emplace_back(key);
    return true;
  });
}

// Returns false, and changes nothing, if the partition cannot be read.
bool recount_partition(Database& database, OpenBatch& batches, StoredPartitionId name, StoredPartitionState& record) {
  Recount recount;
  if (!count_entries(database, name, recount) || !find_stale_expiries(database, name, recount)) return false;
  record.statistics = recount.statistics;
  OpenBatch::Place place;
  batches.add(name, partition_value(record.statistics, record.state), place, [&](rocksdb::WriteBatch& batch) {
    for (const std::string& key : recount.stale_expiries)
      batch.Delete(key);
  });
  if (batches.is_full()) batches.write_all();
  return true;
}

// Corrects what writes have left behind while a table file could not be read.
// A write that replaces an unreadable entry knows neither its size nor its expiry. So the old entry stays in the
// partition's statistics, and the key of its expiry stays on disk. Only a read of all entries can correct both.
// Thread rule: call it before any other thread uses the database. Waits for the disk.
// Returns the database's partitions, corrected if `TableDamage::needs_recount`. New damage ends the recount. If it
// ends early, or if RocksDB takes no writes now, a later start repeats it.
std::map<StoredPartitionId, StoredPartitionState> recount_after_damage(Database& database, OpenBatch& batches,
                                                                       const LogSink& log) {
  std::map<StoredPartitionId, StoredPartitionState> partitions = database.take_partitions();
  if (!database.damage().needs_recount()) return partitions;
  if (log) log(LogLevel::info, "recounting the entries before the start, because a table file was unreadable earlier");
  bool is_complete = true;
  for (auto& [name, record] : partitions)
    is_complete = is_complete && recount_partition(database, batches, name, record);
  std::erase_if(partitions, [](const auto& partition) { return partition.second.empty(); });
  if (batches.write_all() == WriteOutcome::done && is_complete && database.sync()) database.damage().note_recounted();
  return partitions;
}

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
      closed_(recount_after_damage(database_, batches_, options.log)),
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
      engine_{database_, batches_,  entry_caches_, meter_,   reclaimer_, syncer_,  writer_,
              readers_,  scanners_, counter_,      watcher_, finders_,   ingester_} {
  detail::BuiltInStorage::mark(*this);
  for (const auto& [name, record] : closed_)
    stored_.push_back(name);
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
    cache_bytes_ = cached + buffered + entry_caches_.used.bytes();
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
  database_.resize_block_cache(cache_limit_bytes_ - taken);
}

std::error_code RocksdbStorage::raise_format_for(std::uint16_t protocol) {
  try {
    raise_format_of(directory_, protocol >= kCopiesProtocol ? kCopiesFormat : kRaisedFormat);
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
