// Database: one open RocksDB database. It counts the writes, and knows how many of them are synced.
//
// Thread rule: may be used from any thread. Only one thread at a time may call `sync` or write a sync number.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <dht/rocksdb.h>

#include "base/accounting/pacer.h"
#include "failure.h"
#include "files/compaction_writes.h"
#include "files/deletion_guard.h"
#include "files/descriptor_file_system.h"
#include "files/directory.h"
#include "files/disk_reserve.h"
#include "files/file_boundaries.h"
#include "files/log_history.h"
#include "files/opening.h"
#include "files/range_scan.h"
#include "files/sync_number_file.h"
#include "files/table_damage.h"
#include "files/tuning.h"
#include "files/unsynced_marker.h"
#include "layout.h"
#include "storage/log_progress.h"

namespace dht::rocks {

/// Where a read may look for an entry.
enum class ReadScope : unsigned char {
  memory,  ///< only in the newest writes and the cache: never waits for the disk
  disk,
};

/// Whether a batch also carries the number of the next sync, which then needs no write of its own.
enum class SyncNumber : unsigned char { omit, append };

class Database {
 public:
  /// Throws OpenError.
  Database(const RocksdbOptions& options, const Tuning& tuning);
  /// Syncs all writes, unless the storage has failed.
  ~Database();
  Database(const Database&) = delete;
  Database& operator=(const Database&) = delete;

  StorageFailure& failure() noexcept { return failure_; }
  TableDamage& damage() noexcept { return damage_; }
  const TableDamage& damage() const noexcept { return damage_; }
  UnsyncedMarker& unsynced() noexcept { return *unsynced_; }
  const UnsyncedMarker& unsynced() const noexcept { return *unsynced_; }
  DiskReserve& reserve() noexcept { return reserve_; }
  const DiskReserve& reserve() const noexcept { return reserve_; }
  rocksdb::DB& rocks() noexcept { return *rocks_; }
  CompactionWrites& compaction_writes() noexcept { return *compaction_writes_; }
  FileBoundaries& file_boundaries() noexcept { return *file_boundaries_; }
  int most_staged_files() const noexcept { return most_staged_files_; }
  bool syncs_answers() const noexcept { return sync_answers_; }
  bool stopped_uncleanly() const noexcept { return stopped_uncleanly_; }
  void note_copies_compared() noexcept {
    unsynced_->note_compared();
    stopped_uncleanly_ = false;
  }
  /// See `SyncNumberFile::first_unchecked`. Call the second function only when all corrections are synced.
  StoredPartitionId first_unchecked() const noexcept { return sync_file_->first_unchecked(); }
  void note_checked_before(StoredPartitionId partition) noexcept { sync_file_->note_checked_before(partition); }
  void resize_block_cache(std::uint64_t bytes);
  /// Returns all partitions that had entries or a state at the opening. Call this once.
  std::map<StoredPartitionId, StoredPartitionState> take_partitions() noexcept { return std::move(partitions_); }

  /// Reads the value of `key`. Returns NotFound if the key does not exist. Returns Incomplete if `reach` is `memory`
  /// and the read needs the disk. Corruption is already reported to `damage()`, and any other error to `failure()`.
  rocksdb::Status read(std::string_view key, ReadScope reach, rocksdb::PinnableSlice& value);
  /// Like `scan_range`. Errors are reported as in `read`. `tombstones` gets the number of skipped deletions.
  std::error_code scan(std::string_view begin, std::string_view end, RangeVisitor visit,
                       std::uint64_t* tombstones = nullptr, DroppedKeys dropped = DroppedKeys::hide);
  /// Reports to `failure()` that an entry on disk is malformed.
  void malformed_entry();
  /// Like `parse_entry_value`, but reports a failure: kBrokenEntry to `damage()`, any other to `failure()`.
  std::optional<EntryValueView> parse_entry(std::string_view bytes);
  /// Call this when the directory has kFormat, because an older release cannot read a patch.
  void allow_patches() noexcept { allows_patches_ = true; }
  /// False after damage, because the base of a patch could be unreadable.
  bool takes_patches() const noexcept { return allows_patches_ && !damage_.is_found(); }
  /// Writes without waiting. Returns Incomplete if nothing was written, because writes must wait for a flush or a
  /// compaction. Other errors go to `failure()`. Only OpenBatch calls this, so a write has the number of its batch.
  rocksdb::Status write(rocksdb::WriteBatch& batch, SyncNumber number);
  /// Moves a table file onto the last level, below all later writes. RocksDB refuses if a key, a deleted range, a file
  /// of that level or a running compaction overlaps the file. Reports no error to `failure()`.
  rocksdb::Status ingest(const std::string& path);
  /// True if `write` may have to wait for a sync of the MANIFEST.
  bool is_ingesting() const noexcept { return ingestions_.load(std::memory_order_relaxed) != 0; }
  /// Limits the bytes per second of `write`. Zero lifts the limit, except while the reserve is short.
  void limit_writes(std::uint64_t bytes_per_s) noexcept { write_rate_ = bytes_per_s; }
  /// Lifts every limit for good, so that the last batch is written when the storage is closed.
  void end_write_limits() noexcept { limits_writes_ = false; }
  /// Decides whether calls that lack a file descriptor wait or fail. At first they fail. Switch waiting off before the
  /// threads that use the database are stopped.
  void wait_for_descriptors(bool waits) { descriptors_->set_waiting(waits); }

  /// Makes all finished writes durable. Returns false if the storage has failed.
  bool sync();
  /// The number of the last finished write. The first write has number one.
  std::uint64_t written() const noexcept { return progress_.written(); }
  /// All writes up to this number are durable.
  std::uint64_t synced() const noexcept { return progress_.synced(); }

 private:
  void open(const RocksdbOptions& options, const Tuning& tuning);
  void open_rocks_as(Opening opening, DirectoryState state, const RocksdbOptions& options, const Tuning& tuning);
  std::map<StoredPartitionId, StoredPartitionState> read_partitions();
  void note_read_error(const rocksdb::Status& status, std::string_view what);
  std::uint64_t write_rate() const noexcept;
  rocksdb::Status write_with_sync_number(rocksdb::WriteBatch& batch);

  const std::string directory_;
  std::optional<ExclusiveUse> exclusive_use_;
  const bool sync_answers_;
  DurationHistogram* const sync_durations_;
  StorageFailure failure_;
  TableDamage damage_;
  DiskReserve reserve_;
  const std::shared_ptr<CompactionWrites> compaction_writes_ = std::make_shared<CompactionWrites>();
  const std::shared_ptr<ManifestErrors> manifest_errors_ = std::make_shared<ManifestErrors>();
  const std::shared_ptr<FileBoundaries> file_boundaries_;
  const std::shared_ptr<DescriptorFileSystem> descriptors_;
  const std::unique_ptr<rocksdb::Env> files_;
  std::shared_ptr<rocksdb::Cache> block_cache_;
  std::optional<ReplayLimit> replay_limit_;
  std::unique_ptr<rocksdb::DB> rocks_;
  std::optional<SyncNumberFile> sync_file_;
  std::optional<UnsyncedMarker> unsynced_;
  std::atomic<bool> stopped_uncleanly_ = false;
  std::map<StoredPartitionId, StoredPartitionState> partitions_;
  int most_staged_files_ = 0;
  std::atomic<int> ingestions_ = 0;            ///< in flight
  std::uint64_t mark_ = 0;                     ///< the last sync number in the log
  std::optional<std::uint64_t> marked_write_;  ///< the write that has carried a number for the next sync
  storage::LogProgress progress_;
  std::atomic<std::uint64_t> write_rate_ = 0;
  std::atomic<bool> limits_writes_ = true;
  std::atomic<bool> allows_patches_ = false;
  /// The debt is short, because votes share the log, and a long delay would look like a hanging disk.
  base::Pacer<std::chrono::steady_clock::time_point> throttle_{.credit = std::chrono::milliseconds(50),
                                                               .longest_debt = std::chrono::milliseconds(250)};
};

}  // namespace dht::rocks
