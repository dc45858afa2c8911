#include "database.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <rocksdb/perf_level.h>

#include "directory.h"
#include "opening.h"
#include "reserve_file_system.h"

namespace dht::rocks {
namespace {

rocksdb::Slice slice_of(std::string_view bytes) noexcept { return {bytes.data(), bytes.size()}; }
std::string_view view_of(const rocksdb::Slice& slice) noexcept { return {slice.data(), slice.size()}; }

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

}  // namespace

Database::Database(const RocksdbOptions& options, const Tuning& tuning)
    : directory_(options.directory),
      sync_answers_(options.sync_answers),
      log_(options.log),
      sync_durations_(options.sync_durations),
      failure_(options.directory),
      reserve_(options.directory, tuning.most_reserve_bytes),
      files_(with_reserve(*tuning.env, reserve_, options.sync_answers ? LogErrors::at_next_sync : LogErrors::at_once)) {
  open(options, tuning);
}

void Database::open(const RocksdbOptions& options, const Tuning& tuning) {
  const DirectoryState state = prepare_directory(directory_);
  const std::optional<std::uint64_t> synced = read_sync_file(directory_);
  if (state == DirectoryState::used && synced) check_whole(directory_, *synced, tuning);
  rocksdb::Options made = writing_options(options, tuning, failure_);
  made.env = files_.get();
  // Limit the size of a flush, so that several flushes fit into the reserve.
  if (reserve_.bytes() != 0)
    made.write_buffer_size = std::min<std::uint64_t>(made.write_buffer_size, reserve_.bytes() / 4);
  made.create_if_missing = state == DirectoryState::founded;
  rocks_ = open_rocks(directory_, made);
  // `open_rocks` has moved the log's contents, with the number of the last sync, into files that are synced.
  mark_ = mark_in(*rocks_, directory_, FileChanges::all_that_is_readable);
  sync_file_.emplace(directory_, mark_);
  if (state == DirectoryState::founded) sync_directory(directory_);
}

Database::~Database() {
  if (synced() < written() && !failure_.failed()) sync();
  if (rocks_ != nullptr) rocks_->Close();
}

std::map<StoredPartitionId, StoredPartitionState> Database::read_partitions() {
  const std::string begin(1, kPartitionKeys);
  const std::string end(1, static_cast<char>(kPartitionKeys + 1));
  const rocksdb::Slice upper = slice_of(end);
  rocksdb::ReadOptions options;
  options.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> at(rocks_->NewIterator(options));
  std::map<StoredPartitionId, StoredPartitionState> partitions;
  for (at->Seek(slice_of(begin)); at->Valid(); at->Next()) {
    const std::optional<StoredPartitionId> partition = parse_partition_key(view_of(at->key()));
    std::optional<StoredPartitionState> record = parse_partition_value(view_of(at->value()));
    if (!partition || !record) {
      const auto status = rocksdb::Status::Corruption("a record is malformed");
      throw cannot_open(directory_, status, FileChanges::all_that_is_readable);
    }
    if (!record->empty()) partitions.emplace(*partition, std::move(*record));
  }
  if (!at->status().ok()) throw cannot_open(directory_, at->status(), FileChanges::all_that_is_readable);
  return partitions;
}

rocksdb::Status Database::read(std::string_view key, ReadScope reach, rocksdb::PinnableSlice& value) {
  rocksdb::ReadOptions options;
  if (reach == ReadScope::memory) options.read_tier = rocksdb::kBlockCacheTier;
  const WithoutPerfCounters uncounted;
  rocksdb::Status status = rocks_->Get(options, rocks_->DefaultColumnFamily(), slice_of(key), &value);
  const bool must_look_further = status.IsIncomplete() && reach == ReadScope::memory;
  if (status.ok() || status.IsNotFound() || must_look_further) return status;
  return handle_error(std::move(status), "cannot read an entry");
}

void Database::malformed_entry() {
  failure_.fail(rocksdb::Status::Corruption("the entry is malformed"), "cannot read an entry");
}

rocksdb::Status Database::write(rocksdb::WriteBatch& batch) {
  rocksdb::WriteOptions options;
  options.no_slowdown = true;
  const WithoutPerfCounters uncounted;
  rocksdb::Status status = rocks_->Write(options, &batch);
  if (status.ok()) {
    written_.fetch_add(1, std::memory_order_acq_rel);
    if (batch.HasDelete() || batch.HasDeleteRange()) deletions_.fetch_add(1, std::memory_order_relaxed);
    return status;
  }
  return status.IsIncomplete() ? status : handle_error(std::move(status), "cannot write to the log");
}

rocksdb::Status Database::handle_error(rocksdb::Status error, std::string_view what) {
  if (!lacks_descriptors(error)) {
    failure_.fail(error, what);
    return error;
  }
  must_resume_ = true;
  log_missing_descriptors(error);
  return rocksdb::Status::Incomplete();
}

/// Logs at most one line a minute.
void Database::log_missing_descriptors(const rocksdb::Status& error) {
  const Clock::time_point now = Clock::now();
  Clock::rep due = log_again_at_;
  if (!log_ || now.time_since_epoch().count() < due) return;
  const Clock::rep next = (now + std::chrono::minutes(1)).time_since_epoch().count();
  if (!log_again_at_.compare_exchange_strong(due, next)) return;
  log_(LogLevel::error,
       fmt::format("Reads and writes of {} wait, because no more files can be opened ({}). Nothing is lost. Close "
                   "connections to this node, or start it again with a higher limit of open files (ulimit -n).",
                   directory_, error.ToString()));
}

bool Database::resume() {
  if (!must_resume_.exchange(false)) return false;
  // RocksDB reports failures to `BackgroundErrorListener`, so the status is not needed.
  rocks_->Resume().PermitUncheckedError();
  return true;
}

bool Database::sync() {
  // Read the number before the sync: a write that returns during the sync may not be part of it.
  const std::uint64_t written = this->written();
  const Clock::time_point began = Clock::now();
  rocksdb::WriteBatch batch;
  batch.Put(slice_of(kSyncKey), number_value(mark_ + 1));
  rocksdb::WriteOptions options;
  options.no_slowdown = true;
  rocksdb::Status marked = rocks_->Write(options, &batch);
  if (lacks_descriptors(marked)) marked = handle_error(marked, "cannot write to the log");
  // If writes must wait for compaction or file descriptors, sync without a new number. The file `synced` stays as it
  // is.
  rocksdb::Status status = marked.ok() || marked.IsIncomplete() ? rocks_->FlushWAL(true) : marked;
  if (!status.ok()) {
    failure_.fail(status, "cannot sync the log");
    return false;
  }
  // A failure in the background may have lost writes that this sync should make durable.
  if (failure_.failed()) return false;
  if (marked.ok()) sync_file_->write(++mark_);
  if (sync_durations_ != nullptr) sync_durations_->add(Clock::now() - began);
  synced_.store(written, std::memory_order_release);
  return true;
}

}  // namespace dht::rocks
