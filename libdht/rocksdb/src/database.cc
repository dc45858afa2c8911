#include "database.h"

#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <future>
#include <iostream>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <rocksdb/perf_context.h>
#include <rocksdb/perf_level.h>
#if __has_include(<rocksdb/advanced_cache.h>)
#include <rocksdb/advanced_cache.h>  // defines rocksdb::Cache from 8.0 on
#endif

#include "base/accounting/memory_budgets.h"
#include "base/fork_guard.h"
#include "base/threads.h"
#include "files/directory.h"
#include "files/opening.h"
#include "files/reserve_file_system.h"
#include "files/start_files.h"
#include "files/table_checks.h"
#include "rocksdb_version.h"

namespace dht::rocks {
namespace {

rocksdb::Slice slice_of(std::string_view bytes) noexcept { return {bytes.data(), bytes.size()}; }

/// Switches RocksDB's counters for profiling off, on this thread and for the object's lifetime. By default each
/// comparison of two keys is counted. The thread may be the program's, so the former setting comes back.
class WithoutPerfCounters {
 public:
  WithoutPerfCounters() noexcept { rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable); }
  ~WithoutPerfCounters() { rocksdb::SetPerfLevel(before_); }
  WithoutPerfCounters(const WithoutPerfCounters&) = delete;
  WithoutPerfCounters& operator=(const WithoutPerfCounters&) = delete;

 private:
  const rocksdb::PerfLevel before_ = rocksdb::GetPerfLevel();
};

rocksdb::Status write_without_waiting(rocksdb::DB& rocks, rocksdb::WriteBatch& batch) {
  rocksdb::WriteOptions options;
  options.no_slowdown = true;
  const WithoutPerfCounters uncounted;
  return rocks.Write(options, &batch);
}

/// RocksDB's static objects join their threads at exit, which hangs or crashes in a forked child. So there the process
/// ends before them. Call this after a database was opened, because exit handlers run in reverse order.
void skip_rocksdb_at_exit_of_child() {
  static const base::ForkGuard kOpenedIn;
  [[maybe_unused]] static const int kRegistered = ::on_exit(
      [](int status, void* /*argument*/) {
        if (!kOpenedIn.is_inherited()) return;
        std::cout.flush();
        std::fflush(nullptr);
        std::_Exit(status);
      },
      nullptr);
}

/// A start replays the log three times, twice to check it, and then flushes it. With large write buffers that takes
/// seconds, which a flush before the stop saves. The buffers are large only while the disk has room (`MutableOptions`).
void flush_large_buffer(rocksdb::DB& database) {
  constexpr std::uint64_t kLeastFlushedBytes = std::uint64_t{4} << 20U;
  std::uint64_t buffered = 0;
  database.GetIntProperty(rocksdb::DB::Properties::kCurSizeAllMemTables, &buffered);
  const std::uint64_t buffer_bytes = database.GetOptions().write_buffer_size;
  // The filter of a buffer takes a fiftieth of its size from the beginning.
  if (buffer_bytes <= base::kUsualWriteBufferBytes || buffered < kLeastFlushedBytes + (buffer_bytes / 50)) return;
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // otherwise the flush may wait for a compaction
  database.Flush(options);           // after a failure the log still has all writes
}

}  // namespace

Database::Database(const RocksdbOptions& options, const Tuning& tuning)
    : directory_(options.directory),
      sync_answers_(options.sync_answers),
      sync_durations_(options.sync_durations),
      failure_(options.directory),
      damage_(options.directory),
      reserve_(options.directory, tuning.most_reserve_bytes, options.log, options.max_disk_bytes),
      file_boundaries_(std::make_shared<FileBoundaries>(tuning.partition_file_bytes)),
      descriptors_(std::make_shared<DescriptorFileSystem>(tuning.env->GetFileSystem(), options.directory, options.log)),
      files_(with_reserve(with_deletion_guard(with_table_checks(descriptors_), manifest_errors_), reserve_,
                          *compaction_writes_, options.sync_answers ? LogErrors::at_next_sync : LogErrors::at_once)) {
  // The threads that RocksDB starts meanwhile inherit the name and the blocked signals of this one.
  std::packaged_task<void()> opening([&] { open(options, tuning); });
  base::start_thread("dht-rocksdb", std::ref(opening)).join();
  opening.get_future().get();
}

void Database::open(const RocksdbOptions& options, const Tuning& tuning) {
  const DirectoryState state = prepare_directory(directory_);
  exclusive_use_.emplace(directory_);
  try {
    open_rocks_as(Opening::strict, state, options, tuning);
  } catch (const OpenError& error) {
    if (!error.may_be_in_table() || state != DirectoryState::used) throw;
    rocks_.reset();
    // This fails too, unless the damage is in a table file.
    open_rocks_as(Opening::lenient, state, options, tuning);
    damage_.note(error.damage());
  }
  if (const std::string& log = replay_limit_->log_with_gap(); !log.empty() && options.log) {
    options.log(
        LogLevel::warning,
        fmt::format("the last writes were dropped, because the log {} has a gap before them. All earlier writes "
                    "are kept. A power failure leaves such gaps; if there was none, check the disk",
                    log));
  }
  sync_file_.emplace(directory_, mark_);
  stopped_uncleanly_ = take_closed_file(directory_) != mark_ && state == DirectoryState::used;
  if (state == DirectoryState::founded) sync_directory(directory_);
  unsynced_.emplace(directory_, sync_answers_, reserve_);
}

void Database::open_rocks_as(Opening opening, DirectoryState state, const RocksdbOptions& options,
                             const Tuning& tuning) {
  const std::uint64_t synced = read_sync_file(directory_).value_or(0);
  const CheckedFiles checked =
      state == DirectoryState::used ? inspect_files(directory_, synced, tuning, opening) : CheckedFiles{};
  block_cache_ = make_block_cache(options.cache_bytes);
  rocksdb::Options made = writing_options(options, tuning, failure_, damage_, block_cache_, checked.old_files);
  made.env = files_.get();
  made.wal_filter = &replay_limit_.emplace(checked.flushed);
  made.listeners.push_back(compaction_writes_);
  made.listeners.push_back(manifest_errors_);
  made.sst_partitioner_factory = file_boundaries_;
  most_staged_files_ = take_staging_descriptors(made);
  if (reserve_.bytes() != 0) fit_to_reserve(made, reserve_.bytes());
  if (options.max_disk_bytes != 0) {
    made.allow_fallocate = false;          // a quota of btrfs counts such space even after its release
    made.disable_auto_compactions = true;  // until the reclaimer has checked that they fit
  }
  made.create_if_missing = state == DirectoryState::founded;
  if (opening == Opening::lenient) make_lenient(made);
  remove_staged_files(directory_);  // first, because a full disk needs their space to open
  const bool merges = checked.may_merge_start_files && !std::exchange(made.disable_auto_compactions, true);
  rocks_ = open_rocks(directory_, made);
  skip_rocksdb_at_exit_of_child();
  // `open_rocks` has moved the log's contents, with the number of the last sync, into files that are synced.
  mark_ = mark_in(*rocks_, directory_, FileChanges::all_that_is_readable);
  check_mark(mark_, synced, directory_, FileChanges::all_that_is_readable);
  partitions_ = read_partitions();
  if (merges) merge_small_level0_files(*rocks_);
  if (merges && !damage_.is_found()) rocks_->SetOptions({{"disable_auto_compactions", "false"}});
}

Database::~Database() {
  if ((synced() < written() || !sync_answers_) && !failure_.failed()) sync();
  if (!failure_.failed()) unsynced_->remove_unless_suspect();
  if (!failure_.failed() && !stopped_uncleanly_) write_closed_file(directory_, mark_);
  // The log is synced and the stop is marked as clean, so the process may be killed during this flush.
  if (rocks_ != nullptr && !failure_.failed() && !damage_.is_found() && !reserve_.is_short())
    flush_large_buffer(*rocks_);
  damage_.save();
  if (rocks_ != nullptr) rocks_->Close();
}

void Database::resize_block_cache(std::uint64_t bytes) {
  if (block_cache_->GetCapacity() != bytes) block_cache_->SetCapacity(static_cast<std::size_t>(bytes));
}

std::map<StoredPartitionId, StoredPartitionState> Database::read_partitions() {
  const std::string begin(1, kPartitionKeys);
  const std::string end(1, static_cast<char>(kPartitionKeys + 1));
  std::map<StoredPartitionId, StoredPartitionState> partitions;
  bool is_malformed = false;
  rocksdb::Status status = scan_range(*rocks_, begin, end, [&](std::string_view key, std::string_view value) {
    const std::optional<StoredPartitionId> partition = parse_partition_key(key);
    std::optional<StoredPartitionState> record = parse_partition_value(value);
    is_malformed = !partition || !record;
    if (!is_malformed && !record->empty()) partitions.emplace(*partition, std::move(*record));
    return !is_malformed;
  });
  if (is_malformed) status = rocksdb::Status::Corruption("a record is malformed");
  if (!status.ok()) throw cannot_open(directory_, status, FileChanges::all_that_is_readable);
  return partitions;
}

rocksdb::Status Database::read(std::string_view key, ReadScope reach, rocksdb::PinnableSlice& value) {
  rocksdb::ReadOptions options;
  if (reach == ReadScope::memory) options.read_tier = rocksdb::kBlockCacheTier;
  const WithoutPerfCounters uncounted;
  rocksdb::Status status = rocks_->Get(options, rocks_->DefaultColumnFamily(), slice_of(key), &value);
  // Before 9.1, RocksDB answers OK and no value if the table file is not open. No stored value is empty.
  if (reach == ReadScope::memory && (status.IsIncomplete() || (status.ok() && value.empty())))
    return rocksdb::Status::Incomplete();
  if (!status.ok() && !status.IsNotFound()) note_read_error(status, "cannot read an entry");
  return status;
}

std::error_code Database::scan(std::string_view begin, std::string_view end, RangeVisitor visit,
                               std::uint64_t* tombstones, DroppedKeys dropped) {
  const WithoutPerfCounters uncounted;
  if (tombstones != nullptr) rocksdb::SetPerfLevel(rocksdb::PerfLevel::kEnableCount);
  const std::uint64_t before = rocksdb::get_perf_context()->internal_delete_skipped_count;
  const rocksdb::Status status = scan_range(*rocks_, begin, end, std::move(visit), dropped);
  if (tombstones != nullptr) *tombstones = rocksdb::get_perf_context()->internal_delete_skipped_count - before;
  if (!status.ok()) note_read_error(status, "cannot read entries");
  if (failure_.failed()) return failure_.code();
  return status.ok() ? std::error_code() : code_of(status);
}

void Database::note_read_error(const rocksdb::Status& status, std::string_view what) {
  status.IsCorruption() ? damage_.note(status.ToString()) : failure_.fail(status, what);
}

void Database::malformed_entry() {
  failure_.fail(rocksdb::Status::Corruption("the entry is malformed"), "cannot read an entry");
}

std::optional<EntryValueView> Database::parse_entry(std::string_view bytes) {
  std::optional<EntryValueView> entry = parse_entry_value(bytes);
  if (entry) return entry;
  if (bytes == kBrokenEntry) {
    damage_.note("the patches of an entry do not fit its stored value");
  } else {
    malformed_entry();
  }
  return std::nullopt;
}

std::uint64_t Database::write_rate() const noexcept {
  constexpr std::uint64_t kSecondsOfReserve = 16;
  if (!limits_writes_) return 0;
  const std::uint64_t rate = write_rate_;
  return rate == 0 && reserve_.is_short() ? reserve_.bytes() / kSecondsOfReserve : rate;
}

rocksdb::Status Database::write_with_sync_number(rocksdb::WriteBatch& batch) {
  batch.SetSavePoint();
  batch.Put(slice_of(kSyncKey), number_value(mark_ + 1));
  rocksdb::Status status = write_without_waiting(*rocks_, batch);
  // A refused batch must not keep the number, because its retry could overwrite a higher one.
  status.ok() ? batch.PopSavePoint() : batch.RollbackToSavePoint();
  if (status.ok()) ++mark_;
  return status;
}

rocksdb::Status Database::write(rocksdb::WriteBatch& batch, SyncNumber number) {
  const std::uint64_t rate = write_rate();
  if (rate != 0 && std::chrono::steady_clock::now() < throttle_.next_at) return rocksdb::Status::Incomplete();
  const bool is_marked = number == SyncNumber::append;
  rocksdb::Status status = is_marked ? write_with_sync_number(batch) : write_without_waiting(*rocks_, batch);
  if (status.ok()) {
    if (rate != 0) throttle_.charge(batch.GetDataSize(), rate, std::chrono::steady_clock::now());
    progress_.note_write();
    if (is_marked) marked_write_ = written();
  } else if (!status.IsIncomplete()) {
    failure_.fail(status, "cannot write to the log");
  }
  return status;
}

rocksdb::Status Database::ingest(const std::string& path) {
  rocksdb::IngestExternalFileOptions options;
  options.move_files = true;
  options.failed_move_fall_back_to_copy = false;
  options.allow_blocking_flush = false;
  // Before 7.10, ingested files can corrupt level 0.
#if DHT_ROCKSDB_BEFORE(7, 2)
  return rocksdb::Status::NotSupported();
#else
  options.fail_if_not_bottommost_level = true;
#endif
  // Before 8.9, RocksDB ignores a failed read of the file's first or last key. This check meets the error first.
  options.verify_checksums_before_ingest = DHT_ROCKSDB_BEFORE(8, 9);
  // A sequence number that no log has would look like a lost write.
  options.allow_global_seqno = options.snapshot_consistency = false;
  const std::vector<std::string> files{path};
  ++ingestions_;
  rocksdb::Status status = rocks_->IngestExternalFile(files, options);
  --ingestions_;
  return status;
}

bool Database::sync() {
  using Clock = std::chrono::steady_clock;
  progress_.begin_sync();
  const Clock::time_point began = Clock::now();
  // The number must follow all writes that this sync covers. Another thread may have written after the marked write.
  rocksdb::Status marked;
  if (std::exchange(marked_write_, std::nullopt) != written()) {
    rocksdb::WriteBatch batch;
    marked = write_with_sync_number(batch);
  }
  // If writes must wait for a flush or a compaction, sync without a new number.
  rocksdb::Status status = marked.ok() || marked.IsIncomplete() ? rocks_->FlushWAL(true) : marked;
  if (!status.ok()) {
    failure_.fail(status, "cannot sync the log");
    return false;
  }
  // A failure in the background may have lost writes that this sync should make durable.
  if (failure_.failed()) return false;
  sync_file_->write(mark_);
  if (sync_durations_ != nullptr) sync_durations_->add(Clock::now() - began);
  progress_.end_sync();
  return true;
}

}  // namespace dht::rocks
