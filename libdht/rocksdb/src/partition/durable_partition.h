// DurablePartition: one open partition. Its owner shares this object with the storage's threads. So the object lives
// until the calls on these threads have ended, even after the partition is closed.
//
// Writes complete inline if possible. A write goes to a queue for the writer's thread if it is long, if it must wait
// for compaction, or if the size of the value that it replaces must be read from disk. While the queue is not empty,
// all further writes and syncs go to the queue, too. So they stay in order.
// The replaced entries of the first write in the queue are read in parallel, before the writer's thread gets it.
//
// An inline write goes to the OpenBatch and to the EntryCache. Only the owner uses the cache. So a queued write removes
// its keys from the cache at once, and nothing is cached while the queue is not empty.
//
// Thread rule: the owner makes one call at a time. The storage's threads call `work` and complete calls.
#pragma once

#include <array>
#include <atomic>
#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include <dht/error.h>
#include <dht/storage.h>

#include "database.h"
#include "open_batch.h"
#include "partition/entry_cache.h"
#include "partition/expiry_bound.h"
#include "partition/ingester.h"
#include "partition/patched_entries.h"
#include "partition/staged_copy.h"
#include "partition/syncer.h"
#include "partition/write_batch_builder.h"
#include "thread_pool.h"
#include "upkeep/disk_space_reclaimer.h"

namespace dht::rocks {

/// Keeps the handlers of a partition's unfinished calls, until they are called or the partition is closed.
/// Thread rule: may be used from any thread. A handler runs on the thread that calls `complete`. `close` waits for
/// running handlers, so a handler must not call `close`.
class PendingHandlers {
 public:
  using Number = std::uint64_t;

  template <typename Result>
  Number add(Function<void(Result)> later) {
    const std::lock_guard lock(mutex_);
    handlers_.emplace(++last_, std::move(later));
    return last_;
  }

  /// Calls the handler, unless the partition was closed.
  template <typename Result>
  void complete(Number call, Result result) {
    std::unique_lock lock(mutex_);
    auto node = handlers_.extract(call);
    if (!node) return;
    ++running_;
    lock.unlock();
    if (auto& later = std::get<Function<void(Result)>>(node.mapped())) later(std::move(result));
    node = {};
    lock.lock();
    if (--running_ == 0) idle_.notify_all();
  }

  /// Drops the handlers that are not called yet, and waits until the running handlers have returned.
  void close() {
    std::unordered_map<Number, Handler> dropped;
    std::unique_lock lock(mutex_);
    dropped.swap(handlers_);
    idle_.wait(lock, [this] { return running_ == 0; });
    lock.unlock();
  }

 private:
  using Handler = std::variant<StorageReadHandler, StorageWriteHandler, StorageScanHandler>;

  std::mutex mutex_;
  std::condition_variable idle_;
  std::unordered_map<Number, Handler> handlers_;
  Number last_ = 0;
  unsigned running_ = 0;
};

/// The parts that all partitions of a storage share. They must outlive the partitions.
struct SharedStorageParts {
  Database& database;
  OpenBatch& batches;
  EntryCacheBudget& entry_caches;
  PatchedEntries& patched;
  DiskMeter& meter;
  DiskSpaceReclaimer& reclaimer;
  Syncer& syncer;
  ThreadPool& writer;
  ThreadPool& readers;
  ThreadPool& scanners;  ///< apart from `readers`, so that a client's read never queues behind the scans of copies
  ThreadPool& counter;   ///< apart from `scanners`, because clients wait for those
  ThreadPool& watcher;   ///< measures the disk
  ThreadPool& finders;   ///< read the entries that writes replace; apart from `readers`, which clients wait for
  Ingester& ingester;
};

class DurablePartition : public std::enable_shared_from_this<DurablePartition> {
 public:
  /// No batch after `last_batch` has a change of this partition.
  DurablePartition(const SharedStorageParts& engine, StoredPartitionId name, const PartitionOptions& options,
                   StoredPartitionState record, OpenBatch::Number last_batch)
      : engine_(engine),
        name_(name),
        order_(options.scan_seed),
        cache_(engine.entry_caches, options.scan_seed),
        record_(std::move(record)),
        expiry_(record_.statistics.entries != 0),
        last_write_{.batch = last_batch} {}

  std::optional<StorageReadResult> read(std::string_view key, bool with_value, StorageReadHandler later);
  /// Returns nullopt if the entry is not in memory. It then loads an entry that was missed before, in the background.
  std::optional<StorageReadResult> peek(std::string_view key);
  std::optional<StorageWriteResult> apply(std::span<const StorageChange> changes, std::string_view state,
                                          StorageWriteHandler later);
  std::optional<StorageWriteResult> drop(StorageWriteHandler later);
  std::optional<StorageWriteResult> sync(SyncPurpose purpose, StorageWriteHandler later);
  std::optional<StorageScanResult> scan(ScanCursor from, std::size_t max_bytes, StorageScanHandler later);
  std::optional<StorageScanResult> scan_filtered(ScanCursor from, std::size_t max_bytes, const ScanFilter& filter,
                                                 StorageScanHandler later);
  std::optional<StorageScanResult> scan_expired(std::uint64_t up_to_ms, std::size_t most, StorageScanHandler later);
  std::uint64_t next_expiry_ms() const noexcept { return expiry_.next_ms(); }
  /// The first call begins to count the entries from before the opening.
  std::uint64_t expiring_entries();
  StorageStatistics statistics() const;
  std::string state() const;
  void expect(PartitionStorage::ExpectedKey& expected, unsigned step) const noexcept { cache_.expect(expected, step); }
  bool expect_chunk() noexcept;

  struct Closed {
    StoredPartitionState record;
    OpenBatch::Number last_batch = 0;
  };
  /// Closes the partition. After this call no handler is called and nothing is added to a batch.
  Closed close();

 private:
  /// What a chunk tells about the size of its copy, if it is the first one.
  enum class Chunk : unsigned char { none, of_small_copy, of_large_copy };
  struct Queued {
    enum class Kind : unsigned char { apply, drop, sync, read, count_staged };
    Kind kind{};
    std::vector<OwnedChange> changes{};
    std::string state{};
    SyncPurpose purpose{};
    PendingHandlers::Number call = 0;
    Chunk chunk = Chunk::none;
    Function<void()> begin_read{};  ///< a read is queued only to end a staged copy
  };
  using Outcome = WriteOutcome;
  enum class ExpiringCount : unsigned char { due, running, done };

  bool failed() const noexcept { return engine_.database.failure().failed(); }
  std::error_code failure() const noexcept { return engine_.database.failure().code(); }
  std::error_code read_failure() const noexcept { return failed() ? failure() : make_error_code(Errc::stopped); }

  std::optional<StorageReadResult> read_in_memory(ScanCursor position, std::string_view key, bool with_value);
  std::optional<StorageReadResult> read_from(ScanCursor position, std::string_view key, bool with_value,
                                             ReadScope reach);
  rocksdb::Status read_entry(ScanCursor position, std::string_view key, ReadScope reach, rocksdb::PinnableSlice& bytes,
                             std::optional<EntryValueView>& entry);
  /// With `put`, also makes the operand for that change.
  bool find_replaced(ScanCursor position, std::string_view key, ReadScope reach, Replacement& found,
                     const StorageChange* put = nullptr);
  void submit_after_writes(ThreadPool& threads, std::optional<ScanCursor> position, Function<void()> task);
  bool await_written(OpenBatch::Number batch, ThreadPool& threads);
  bool is_empty() const;
  /// Runs `scan` on a thread of the scanners.
  template <typename Scan>
  std::optional<StorageScanResult> scan_on_thread(Scan scan, StorageScanHandler later);
  StorageScanResult scan_now(ScanCursor from, std::size_t max_bytes);
  StorageScanResult scan_expired_now(std::uint64_t up_to_ms, std::size_t most);
  ScanCursor readable_after(ScanCursor damaged);
  bool has_readable_entry(const ExpiryKeyView& expiry);
  void count_expiring();
  bool is_synced(SyncPurpose purpose) const noexcept;
  void submit_sync(PendingHandlers::Number call, OpenBatch::Number batch);

  // The caller of these functions must hold `mutex_`.
  /// True if no call is queued or staged.
  bool is_inline() const noexcept { return queue_.empty() && !staged_; }
  /// Without `sync_answers` the owner also passes its write to RocksDB, which would wait for an ingestion.
  bool writes_inline() const noexcept {
    return is_inline() && (engine_.database.syncs_answers() || !engine_.database.is_ingesting());
  }
  /// True if a key that is not in the cache does not exist.
  bool is_all_cached() const noexcept { return queue_.empty() && cache_.entries() == record_.statistics.entries; }
  /// Returns the batch that RocksDB must have before it can answer for a key at `position`.
  OpenBatch::Number batch_for(ScanCursor position) const noexcept {
    return (unwritten_ & bit_of(position)) != 0 ? last_write_.batch : 0;
  }
  static constexpr std::uint64_t bit_of(ScanCursor position) noexcept { return std::uint64_t{1} << (position >> 58); }
  bool apply_inline(std::span<const StorageChange> changes, std::string_view state);
  void write(const WriteBatchBuilder& maker, std::size_t changes, std::string_view state,
             std::unique_lock<std::mutex>* to_release);
  void write_drop();
  std::optional<StorageWriteResult> complete_write(StorageWriteHandler& later);
  void enqueue(Queued queued);

  /// Passes the first call of the queue to the storage's threads.
  void begin(Queued& first);
  /// Reads the entries that `changes` replace, once RocksDB has all earlier changes of the partition.
  void find_all_replaced(std::span<OwnedChange> changes);

  // These functions run on the writer's thread.
  void work();
  Outcome run(const Queued& queued);
  Outcome run_apply(const Queued& queued);
  /// Removes the first call from the queue, and completes it. Returns the following call, if there is one.
  Queued* complete_first(Outcome outcome);

  // See partition_patches.cc.
  bool may_patch(const StorageChange& change) const noexcept;
  Replacement replacement_of(const EntryValueView& entry, const StorageChange* put) const;
  // Only for the owner.
  /// False if PatchedEntries has no entry of this partition at `position`.
  bool may_be_patched(ScanCursor position) const noexcept { return (patched_ & bit_of(position)) != 0; }
  PatchedEntries::Bytes take_patched(ScanCursor position, std::string_view key);
  void keep_patched(ScanCursor position, const StorageChange& put, std::string_view operand) noexcept;
  void forget_patched();

  // See partition_staging.cc. While a copy is staged, the ingester's threads take the place of the writer's.
  Chunk classify(std::span<const StorageChange> chunk) const;
  void work_on_copy(Queued& first);
  bool stage(Queued& call);
  bool is_blank_on_disk();
  bool end_segment();
  bool write_segment_to_log();
  bool write_held(bool is_end);
  bool add_to_log(Function<void(rocksdb::WriteBatch&)> fill);
  bool run_to_end(const Queued& call);
  bool await_synced();
  bool is_working() const;

  const SharedStorageParts engine_;
  const StoredPartitionId name_;
  const base::ScanOrder order_;
  EntryCache cache_;
  std::uint64_t patched_ = 0;  ///< has the `bit_of` each key that was put into PatchedEntries
  /// Some bits of the positions that `peek` has missed. A key that is read only once is not worth a second disk read.
  std::array<std::uint16_t, 64> missed_{};
  std::minstd_rand chance_;
  std::atomic<bool> is_loading_ = false;
  PendingHandlers calls_;
  std::mutex writing_mutex_;  ///< held by the writer's thread while it writes; taken before `mutex_`
  mutable std::mutex mutex_;
  StoredPartitionState record_;  ///< changed by the owner if `queue_` is empty, otherwise by the writer's thread
  ExpiryBound expiry_;
  std::int64_t expiring_ = 0;  ///< until the count is done, only the change since the opening
  ExpiringCount count_ = record_.statistics.entries == 0 ? ExpiringCount::done : ExpiringCount::due;
  std::optional<KnownEntry> known_;         ///< the key that was looked up or changed last
  std::atomic<std::uint64_t> changes_ = 0;  ///< how often the entries were changed
  OpenBatch::Place last_write_;
  /// Has the `bit_of` each key whose change RocksDB may lack. At first all are set, because an earlier instance may
  /// have left changes in the open batch.
  std::uint64_t unwritten_ = ~std::uint64_t{0};
  std::deque<Queued> queue_;
  std::atomic<std::size_t> finding_ = 0;  ///< the unfinished calls of `find_all_replaced`
  bool closed_ = false;
  bool expects_chunk_ = false;
  std::unique_ptr<StagedCopy> staged_;  ///< changed like `record_`
  std::string staged_state_;            ///< the newest state while `staged_` is set
};

}  // namespace dht::rocks
